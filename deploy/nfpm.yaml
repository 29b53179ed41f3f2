# The .deb and the .rpm. dev.d/release/package.sh sets the variables, and runs nfpm beside the installed files in root/.
name: waggle
version: ${VERSION}
arch: ${ARCH}
section: net
priority: optional
license: Apache-2.0
maintainer: waggle maintainers <maintainers@users.noreply.waggle.example>
description: |
  makes a cluster download each image, model and object once
  waggled runs on every machine of a cluster. Clients of container registries,
  Hugging Face and S3 use it as their mirror, and the daemons share what one of
  them has fetched. There is no tracker, no leader and no database.

  This package contains the daemon, its systemd units, and the waggle command.
recommends: [ca-certificates]
suggests: [containerd]
umask: 0o022
contents:
  - {src: root/etc/waggle/waggle.yaml, dst: /etc/waggle/waggle.yaml, type: config|noreplace}
  - {dst: /etc/waggle, type: dir}
  - {src: root/usr/bin/*, dst: /usr/bin/}
  - {src: root/usr/lib/sysctl.d/*, dst: /usr/lib/sysctl.d/}
  - {src: root/usr/lib/sysusers.d/*, dst: /usr/lib/sysusers.d/}
  - {src: root/usr/lib/waggle, dst: /usr/lib/waggle, type: tree}
  - {src: root/usr/share/doc/waggle, dst: /usr/share/doc/waggle, type: tree}
  - {src: root/usr/share/man/, dst: /usr/share/man}
  - {src: root/usr/share/bash-completion/completions/*, dst: /usr/share/bash-completion/completions/}
  - {src: root/usr/share/fish/vendor_completions.d/*, dst: /usr/share/fish/vendor_completions.d/}
  - {src: root/usr/share/zsh/site-functions/*, dst: /usr/share/zsh/site-functions/, packager: rpm}
  - {src: root/usr/share/zsh/site-functions/*, dst: /usr/share/zsh/vendor-completions/, packager: deb}
  - {src: root/usr/lib/systemd/system/*, dst: /usr/lib/systemd/system/, packager: rpm}
  - {src: root/usr/lib/systemd/system/*, dst: /lib/systemd/system/, packager: deb}
  - {src: deploy/debian/copyright, dst: /usr/share/doc/waggle/, packager: deb}
  - {src: deploy/debian/lintian-overrides, dst: /usr/share/lintian/overrides/waggle, packager: deb}
overrides:
  deb:
    depends: ["libc6 (>= ${GLIBC})", mount, passwd, systemd | systemd-standalone-sysusers]
    scripts:
      postinstall: deploy/debian/waggle.postinst
      preremove: deploy/debian/waggle.prerm
      postremove: deploy/debian/waggle.postrm
  rpm:
    depends: ["glibc >= ${GLIBC}", coreutils, sed, systemd, util-linux]
    scripts:
      postinstall: deploy/rpm/post.sh
      preremove: deploy/rpm/preun.sh
      postremove: deploy/rpm/postun.sh
rpm:
  buildhost: localhost
