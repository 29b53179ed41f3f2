# One step of a key change: `waggle_key_files` as it shall be, and `waggle_step_is_done`, a condition on
# `status`, the answer of `waggle --json status`.
- name: Copy the new key to the node
  ansible.builtin.copy:
    src: "{{ waggle_key }}.next"
    dest: "{{ item }}"
    owner: root
    group: waggle
    mode: "0640"
  loop: "{{ waggle_new_key_files }}"

- name: Set cluster.key_files
  ansible.builtin.template:
    src: waggle.yaml.j2
    dest: /etc/waggle/waggle.yaml
    mode: "0644"
    validate: waggled --check --config %s

- name: Reload the keys
  ansible.builtin.command: waggle reload
  changed_when: true

- name: Wait until every member has reloaded
  ansible.builtin.command: waggle --json status
  register: waggle_status
  changed_when: false
  vars: { keys: "{{ (waggle_status.stdout | from_json)['keys'] }}" }
  until: waggle_status.rc == 0 and waggle_step_is_done
  retries: 60
  delay: 1
