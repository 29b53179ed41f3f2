- name: Probe the disk
  ansible.builtin.command: blkid -p -o value -s TYPE {{ waggle_disk }}
  register: waggle_disk_type
  changed_when: false
  failed_when: waggle_disk_type.rc not in [0, 2]   # 2: nothing
  check_mode: false

- name: Refuse a disk that holds other data
  ansible.builtin.fail:
    msg: "{{ waggle_disk }} has {{ waggle_disk_type.stdout or 'partitions' }}; to erase it for waggle, run `wipefs -a` on it"
  when: waggle_disk_type.rc == 0 and waggle_disk_type.stdout != 'xfs'

- name: Refuse to mount the disk over local buckets
  ansible.builtin.shell: |
    cd {{ waggle_data_dir | quote }} 2>/dev/null || exit 0
    if [ -e objects/journal ] && [ ! -e objects/drained ] && ! mountpoint -q .; then
      echo "The disk would hide the local buckets in $PWD. Run 'waggle drain --stay' and stop waggled first." >&2
      exit 1
    fi
  changed_when: false
  check_mode: false

- name: Install the XFS tools
  ansible.builtin.shell: command -v mkfs.xfs || { apt-get install -y xfsprogs && echo installed; }
  environment: { DEBIAN_FRONTEND: noninteractive }
  register: waggle_xfsprogs
  changed_when: "'installed' in waggle_xfsprogs.stdout_lines"
  when: waggle_disk_type.rc == 2

- name: Make the file system
  ansible.builtin.command: mkfs.xfs -L waggle {{ waggle_disk }}
  changed_when: true
  when: waggle_disk_type.rc == 2

- name: Make the mount point
  ansible.builtin.file: { path: "{{ waggle_data_dir }}", state: directory }

- name: Add the cache disk to fstab
  ansible.builtin.lineinfile:
    path: /etc/fstab
    regexp: '^\S+\s+{{ waggle_data_dir | regex_escape }}\s'
    line: "{{ waggle_disk }} {{ waggle_data_dir }} xfs {{ waggle_mount_options }} 0 0"
    create: true
    mode: "0644"

- name: Mount the cache disk
  ansible.builtin.shell: mountpoint -q {{ waggle_data_dir }} || { mount {{ waggle_data_dir }} && echo mounted; }
  register: waggle_mounted
  changed_when: "'mounted' in waggle_mounted.stdout"
