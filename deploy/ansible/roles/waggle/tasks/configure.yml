- name: Generate the cluster key
  ansible.builtin.shell:
    cmd: umask 077 && openssl rand -base64 32 > '{{ waggle_key }}'
    creates: "{{ waggle_key }}"
  delegate_to: localhost
  become: false
  run_once: true

- name: Copy the key to the node
  ansible.builtin.copy:
    src: "{{ waggle_key }}"
    dest: "{{ waggle_key_files[0] }}"
    owner: root
    group: waggle
    mode: "0640"
  when: not ansible_check_mode or waggle_installed.rc == 0
  notify: Restart waggled

- name: Prepare the cache's disks
  ansible.builtin.include_tasks: disks.yml

- name: Write the configuration
  ansible.builtin.template:
    src: waggle.yaml.j2
    dest: /etc/waggle/waggle.yaml
    mode: "0644"
    validate: waggled --check --config %s
  when: not ansible_check_mode or waggle_installed.rc == 0
  notify: Restart waggled

- name: Create the data directory
  ansible.builtin.file:
    path: "{{ waggle_data_dir }}"
    state: directory
    owner: waggle
    group: waggle
    mode: "0751"
  when: waggle_data_dir != '/var/lib/waggle' and (not ansible_check_mode or waggle_installed.rc == 0)

- name: Create the unit's drop-in directory
  ansible.builtin.file:
    path: /etc/systemd/system/waggled.service.d
    state: directory
    mode: "0755"
  when: waggle_data_dir != '/var/lib/waggle'

- name: Let the service wait for the data directory, and write to it
  ansible.builtin.copy:
    dest: /etc/systemd/system/waggled.service.d/data-dir.conf
    content: |
      [Unit]
      RequiresMountsFor={{ waggle_data_dir }}
      [Service]
      ReadWritePaths={{ waggle_data_dir }}
    mode: "0644"
  when: waggle_data_dir != '/var/lib/waggle'
  notify: Restart waggled
