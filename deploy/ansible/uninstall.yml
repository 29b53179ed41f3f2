# Takes waggle, its cache, keys and host settings away; containerd asks its registries again as before.
# A node that may hold objects of local buckets keeps its data directory, disk, keys and user, unless it was drained or
# waggle_delete_objects is true. A waggle_data_dir or waggle_cache_disks outside /var/lib/waggle is never deleted.
#   ansible-playbook -i inventory.yml uninstall.yml [-e waggle_delete_objects=true]
- name: Remove waggle
  hosts: waggle
  gather_facts: false
  vars:
    data_dir: "{{ waggle_data_dir | default('/var/lib/waggle') }}"
    delete_objects: "{{ waggle_delete_objects | default(false) | bool }}"
    keep: "{{ waggle_undrained.stdout != '' and not delete_objects | bool }}"
    # Prints each data directory that has a journal, and whose node was not drained.
    list_undrained: |
      { find /var/lib/waggle/ -name objects -prune 2>/dev/null; echo {{ data_dir | quote }}/objects; } | sort -u |
        while read -r objects; do
          if [ -e "$objects/journal" ] && [ ! -e "$objects/drained" ]; then echo "${objects%/objects}"; fi
        done
  tasks:
    - name: Look for local buckets
      ansible.builtin.shell: "{{ list_undrained }}"
      register: waggle_undrained
      changed_when: false
      check_mode: false
    - name: Check that the installed version keeps local buckets
      ansible.builtin.shell: |
        for script in /usr/lib/waggle/uninstall.sh /var/lib/dpkg/info/waggle.postrm; do
          if [ -e $script ] && ! grep -q WAGGLE_DELETE_OBJECTS $script; then
            echo "$script would delete local buckets. Upgrade waggle first, or set waggle_delete_objects=true." >&2
            exit 1
          fi
        done
      changed_when: false
      check_mode: false
      when: keep | bool
    - name: Remove the package or the files of the tarball
      ansible.builtin.shell: |
        if [ -e /usr/bin/waggled ] && rpm --quiet --query waggle 2>/dev/null; then rpm --erase waggle && echo removed && echo erased
        elif [ -x /usr/lib/waggle/uninstall.sh ]; then /usr/lib/waggle/uninstall.sh && echo removed
        elif dpkg-query -s waggle >/dev/null 2>&1; then apt-get purge -y waggle && echo removed
        fi
      environment:
        DEBIAN_FRONTEND: noninteractive
        WAGGLE_DELETE_OBJECTS: "{{ delete_objects | bool | ternary('1', '0') }}"
      register: waggle_purged
      changed_when: "'removed' in waggle_purged.stdout_lines"
    - name: Look for local buckets again, now that waggled has stopped
      ansible.builtin.shell: "{{ list_undrained }}"
      register: waggle_undrained
      changed_when: false
      check_mode: false
    - name: Delete what rpm or an earlier removal kept
      ansible.builtin.shell: |
        if [ -f /etc/waggle/made-at-install ]; then rm -f "$(cat /etc/waggle/made-at-install)"; fi
        rm -rf /etc/waggle
        rm -rf /var/lib/waggle 2>/dev/null
        if getent passwd waggle >/dev/null; then userdel waggle; fi
      changed_when: true
      when: >-
        (delete_objects | bool and waggle_undrained.stdout != '') or
        ('erased' in waggle_purged.stdout_lines | default([]) and not keep | bool)
    - name: Unmount the cache disk and keep its file system
      ansible.builtin.shell:
        cmd: umount {{ data_dir }} && rmdir {{ data_dir }}
        removes: "{{ data_dir }}"
      when: waggle_disk | default('') != '' and not keep | bool
    - name: Remove the cache disk from fstab
      ansible.builtin.lineinfile:
        path: /etc/fstab
        regexp: '^\S+\s+{{ data_dir | regex_escape }}\s'
        state: absent
      when: waggle_disk | default('') != '' and not keep | bool
    - name: Remove the unit's drop-ins
      ansible.builtin.file: { path: /etc/systemd/system/waggled.service.d, state: absent }
      when: not keep | bool
    - name: Remove the remaining configuration files
      ansible.builtin.file: { path: "{{ item }}", state: absent }
      loop:
        - /etc/sysctl.d/90-waggle.conf
        - /etc/udev/rules.d/90-waggle.rules
    - name: Report what was kept
      ansible.builtin.debug:
        msg: >-
          Kept {{ waggle_undrained.stdout_lines | join(', ') }}, the keys in /etc/waggle and the user waggle. This node may
          hold the only copies of objects in local buckets, and it was not drained. To hand them to other nodes, run
          install.yml and then `waggle drain --stay`. To delete them for good, run this playbook with
          -e waggle_delete_objects=true; delete a directory outside /var/lib/waggle yourself.
      when: keep | bool
