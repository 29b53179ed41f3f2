- name: Raise kernel settings
  waggle_sysctl:
    file: /etc/sysctl.d/90-waggle.conf
    settings: "{{ dict(lookup('file', waggle_sysctl_file) | regex_findall('(?m)^(net\\S+) = (.+)$')) | combine(waggle_sysctls) }}"

- name: Persist the disk scheduler and the MTU
  ansible.builtin.template:
    src: waggle.rules.j2
    dest: /etc/udev/rules.d/90-waggle.rules
    mode: "0644"
  notify: Apply udev rules

- name: Read the MTU of the interface
  ansible.builtin.command: cat /sys/class/net/{{ waggle_mtu.interface }}/mtu
  register: waggle_mtu_found
  changed_when: false
  check_mode: false
  when: waggle_mtu != {}

- name: Set the MTU
  ansible.builtin.command: ip link set {{ waggle_mtu.interface }} mtu {{ waggle_mtu.bytes }}
  changed_when: true
  when: waggle_mtu != {} and waggle_mtu_found.stdout | int != waggle_mtu.bytes

- name: Prepare the cache disk
  ansible.builtin.include_tasks: disk.yml
  when: waggle_disk != ""
