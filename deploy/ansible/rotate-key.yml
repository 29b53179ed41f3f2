# Changes the cluster's key while everything runs, step by step as in docs/guide/cluster-key.md:
#   ansible-playbook -i inventory.yml rotate-key.yml
# Each step ends when every member has done it. After an interruption go on with the step that did not end:
#   ansible-playbook -i inventory.yml rotate-key.yml --tags promote,retire
- name: Add the new key on every node
  hosts: waggle
  gather_facts: false
  tags: [add]
  tasks:
    - name: Make the new key
      ansible.builtin.shell:
        cmd: umask 077 && openssl rand -base64 32 > '{{ waggle_key | default(inventory_dir ~ "/cluster.key") }}.next'
        creates: "{{ waggle_key | default(inventory_dir ~ '/cluster.key') }}.next"
      delegate_to: localhost
      become: false
      run_once: true
    - name: Accept both keys
      ansible.builtin.include_role: { name: waggle, tasks_from: rotate.yml }
      vars:
        waggle_new_key_files: [/etc/waggle/cluster-next.key]
        waggle_key_files: [/etc/waggle/cluster.key, /etc/waggle/cluster-next.key]
        waggle_step_is_done: "{{ keys | length == 2 and keys | rejectattr('not_accepted_count', 'eq', 0) | list == [] }}"

- name: Promote the new key on every node
  hosts: waggle
  gather_facts: false
  tags: [promote]
  tasks:
    - name: Encrypt with the new key
      ansible.builtin.include_role: { name: waggle, tasks_from: rotate.yml }
      vars:
        waggle_new_key_files: [/etc/waggle/cluster-next.key]
        waggle_key_files: [/etc/waggle/cluster-next.key, /etc/waggle/cluster.key]
        waggle_step_is_done: "{{ keys[1].sealed_with_by == 0 and keys[1].sessions == 0 }}"

- name: Retire the old key on every node
  hosts: waggle
  gather_facts: false
  tags: [retire]
  tasks:
    - name: Accept only the new key
      ansible.builtin.include_role: { name: waggle, tasks_from: rotate.yml }
      vars:
        waggle_new_key_files: [/etc/waggle/cluster-next.key]
        waggle_key_files: [/etc/waggle/cluster-next.key]
        waggle_step_is_done: "{{ keys | length == 1 }}"
    - name: Install the new key as cluster.key
      ansible.builtin.include_role: { name: waggle, tasks_from: rotate.yml }
      vars:
        waggle_new_key_files: [/etc/waggle/cluster.key]
        waggle_step_is_done: "{{ keys | length == 1 }}"
    - name: Remove the temporary key file
      ansible.builtin.file: { path: /etc/waggle/cluster-next.key, state: absent }
    - name: Replace the local copy of the cluster key
      ansible.builtin.command:
        cmd: mv '{{ waggle_key | default(inventory_dir ~ "/cluster.key") }}.next' '{{ waggle_key | default(inventory_dir ~ "/cluster.key") }}'
        removes: "{{ waggle_key | default(inventory_dir ~ '/cluster.key') }}.next"
      delegate_to: localhost
      become: false
      run_once: true
