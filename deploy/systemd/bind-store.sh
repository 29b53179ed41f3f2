#!/bin/sh
# For waggled-containerd.service: keeps a read-only bind mount of containerd's content store where waggled can reach it.
# It changes nothing in containerd's root. Design: docs/internals/cache.md.
set -eu

store=${WAGGLE_CACHE_CONTAINERD_CONTENT_STORE-/var/lib/containerd/io.containerd.content.v1.content}
# content_store_driver.cpp has these paths too.
home=/run/waggle-containerd
bound=$home/store
staged=$home/staged

unbind() {
  [ -d "$1" ] || return 0
  umount --no-mtab --lazy "$1" 2>/dev/null || true
  # This also ends the copies of the mount in other namespaces.
  rmdir "$1"
}

refresh() {
  # shellcheck disable=SC3013  # dash, bash and BusyBox have -ef
  if [ "$store" -ef "$bound" ]; then return; fi
  unbind "$bound"
  # A store that exists but cannot be reached must fail below, or waggled would take it for a missing one.
  case $(LC_ALL=C stat -L -- "$store" 2>&1) in *'No such file or directory') return ;; esac
  mkdir "$staged" "$bound"
  # mount(8) may set the options by a remount, which other namespaces miss. A second bind has them from the start.
  mount --no-mtab --bind --make-private -o ro,nosuid,nodev,noexec -- "$store" "$staged"
  mount --no-mtab --bind "$staged" "$bound"
  unbind "$staged"
  echo "mounted $store on $bound"
  case $(stat -c %a "$bound") in
    *[0246]) echo "only its owner and group may enter $store; check that it is the content store, and containerd's umask" >&2 ;;
  esac
}

case ${1-} in
  start)
    [ -d "$home" ] || mkdir -m 750 "$home"
    chgrp "$(id -g)" "$home"
    refresh
    [ -z "$store" ] || ln -sfn -- "$store" "$home/source"
    ;;
  follow)
    # systemd forgets ExecStopPost= if the unit is masked while it runs.
    trap 'exec "$0" stop' TERM
    while sleep 5; do refresh; done
    ;;
  stop)
    rm -f "$home/source"
    unbind "$staged"
    unbind "$bound"
    [ ! -d "$home" ] || rmdir "$home"
    ;;
  *) echo "usage: $0 start|follow|stop" >&2; exit 2 ;;
esac
