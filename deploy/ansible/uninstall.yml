# Takes waggle, its cache, keys and host settings away; containerd asks its registries again as before.
#   ansible-playbook -i inventory.yml uninstall.yml
- name: Remove waggle
  hosts: waggle
  gather_facts: false
  tasks:
    - name: Remove the package or the files of the tarball
      ansible.builtin.shell: |
        if [ -x /usr/lib/waggle/uninstall.sh ]; then /usr/lib/waggle/uninstall.sh && echo removed
        elif dpkg-query -s waggle >/dev/null 2>&1; then apt-get purge -y waggle && echo removed
        fi
      environment: { DEBIAN_FRONTEND: noninteractive }
      register: waggle_purged
      changed_when: "'removed' in waggle_purged.stdout_lines"
    - name: Unmount the cache disk and keep its file system
      ansible.builtin.shell:
        cmd: umount {{ waggle_data_dir | default('/var/lib/waggle') }} && rmdir {{ waggle_data_dir | default('/var/lib/waggle') }}
        removes: "{{ waggle_data_dir | default('/var/lib/waggle') }}"
      when: waggle_disk | default('') != ''
    - name: Remove the cache disk from fstab
      ansible.builtin.lineinfile:
        path: /etc/fstab
        regexp: '^\S+\s+{{ waggle_data_dir | default("/var/lib/waggle") | regex_escape }}\s'
        state: absent
      when: waggle_disk | default('') != ''
    - name: Remove the remaining configuration files
      ansible.builtin.file: { path: "{{ item }}", state: absent }
      loop:
        - /etc/systemd/system/waggled.service.d
        - /etc/sysctl.d/90-waggle.conf
        - /etc/udev/rules.d/90-waggle.rules
