- name: Check the list of disks
  ansible.builtin.assert:
    that:
      - waggle_cache_disks is not string
      - waggle_cache_disks | reject('match', '(/[A-Za-z0-9._@+=-]+)+/?$') | list == []
    fail_msg: waggle_cache_disks must be a list of absolute paths with only letters, digits and /._@+=-
    quiet: true

# A disk that is unmounted, failed or read-only does not stop the play: waggled judges the disks.
- name: Create a directory on each disk
  ansible.builtin.shell: |
    disk={{ item | regex_replace('/$', '') | quote }}
    if [ -d "$disk" ]; then place=$disk; else place=$(dirname "$disk"); fi
    if ! device=$(stat -L -c %d "$place") || [ "$device" = "$(stat -c %d /)" ]; then
      echo "$disk was not prepared: no working disk is mounted there"
    elif [ "$(stat -L -c %U "$disk" 2>/dev/null)" != waggle ]; then
      if install -d -o waggle -g waggle -m 0751 "$disk" 2>&1; then echo created; fi
    fi
  loop: "{{ waggle_cache_disks | reject('eq', waggle_data_dir) | list }}"
  register: waggle_prepared
  changed_when: waggle_prepared.stdout == 'created'

- name: Report the disks that were passed over
  ansible.builtin.debug:
    msg: "{{ problems }}"
  vars:
    problems: "{{ waggle_prepared.results | map(attribute='stdout', default='') | reject('in', ['', 'created']) | list }}"
  when: problems | length > 0

- name: Create the unit's drop-in directory for the disks
  ansible.builtin.file:
    path: /etc/systemd/system/waggled.service.d
    state: directory
    mode: "0755"
  when: waggle_cache_disks | length > 0

- name: Let the service write to the disks
  ansible.builtin.template:
    src: disks.conf.j2
    dest: /etc/systemd/system/waggled.service.d/disks.conf
    mode: "0644"
  when: waggle_cache_disks | length > 0
  notify: Restart waggled

- name: Remove the drop-in of an earlier list of disks
  ansible.builtin.file:
    path: /etc/systemd/system/waggled.service.d/disks.conf
    state: absent
  when: waggle_cache_disks | length == 0
  notify: Restart waggled
