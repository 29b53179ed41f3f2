- name: Start the socket and the daemon
  ansible.builtin.systemd:
    name: "{{ item }}"
    enabled: true
    state: started
  loop: [waggled.socket, waggled.service]
  when: not ansible_check_mode or waggle_installed.rc == 0

- name: Restart waggled if anything changed
  ansible.builtin.meta: flush_handlers

- name: Wait until the node is ready
  ansible.builtin.uri:
    url: http://127.0.0.1:30004/readyz
  register: waggle_ready
  until: waggle_ready.status == 200
  retries: 30
  delay: 1
  when: not ansible_check_mode

- name: Set up waggle as containerd's mirror
  ansible.builtin.command:
    argv: "{{ ['waggle', '--json', 'containerd', 'apply'] + waggle_registries }}"
  register: waggle_applied
  changed_when: (waggle_applied.stdout | from_json).registries | rejectattr('state', 'eq', 'unchanged') | list | length > 0
  when: waggle_containerd

- name: Show the changes that containerd's configuration needs
  ansible.builtin.debug:
    msg: "{{ (waggle_applied.stdout | from_json).containerd_needs }}"
  when: waggle_containerd and not ansible_check_mode and (waggle_applied.stdout | from_json).containerd_needs

- name: Let overlaybd read through waggle
  ansible.builtin.command: waggle overlaybd apply
  register: waggle_overlaybd_applied
  changed_when: "'unchanged' not in waggle_overlaybd_applied.stdout"
  when: waggle_overlaybd
