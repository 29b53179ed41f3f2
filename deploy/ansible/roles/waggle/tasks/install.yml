- name: Read the installed version
  ansible.builtin.command: waggled --version
  register: waggle_installed
  changed_when: false
  failed_when: false
  check_mode: false

- name: Install the requested version
  vars:  # the output is "0.6.0 (abcd1234)"; releases before 0.5.0 print no commit
    waggle_installed_version: "{{ waggle_installed.stdout | default('none', true) | regex_search('^[^ ]+') }}"
  when: waggle_package | basename is not search('[_-]' ~ (waggle_installed_version | regex_escape) ~ '[_-]')
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ waggle_package }}"
        dest: "/var/tmp/{{ waggle_package | basename }}"
        mode: "0644"
    - name: Install the Debian package
      ansible.builtin.command:
        cmd: apt-get install -y -o Dpkg::Options::=--force-confold /var/tmp/{{ waggle_package | basename }}
      environment: { DEBIAN_FRONTEND: noninteractive }
      changed_when: true
      when: waggle_package is search('\.deb$')
    - name: Install the RPM package
      ansible.builtin.command:
        cmd: rpm --upgrade --oldpackage /var/tmp/{{ waggle_package | basename }}
      changed_when: true
      when: waggle_package is search('\.rpm$')
    - name: Install from the tarball
      ansible.builtin.shell:
        cmd: tar -xzf {{ waggle_package | basename }} && {{ directory }}/install.sh && rm -r {{ directory }}
        chdir: /var/tmp
      vars: { directory: "{{ waggle_package | basename | regex_replace('\\.tar\\.gz$') }}" }
      changed_when: true
      when: waggle_package is not search('\.(deb|rpm)$')
    - name: Remove the copied package
      ansible.builtin.file:
        path: "/var/tmp/{{ waggle_package | basename }}"
        state: absent
      changed_when: false
