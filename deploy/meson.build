# What a machine needs beside the two programs: units, kernel settings, a first configuration, manual, completions.
prefix = get_option('prefix')
sed = find_program('sed')
python = find_program('python3')

# Units name the program by its full path.
unit_dir = get_option('systemd_unit_dir') != '' ? get_option('systemd_unit_dir') : prefix / 'lib/systemd/system'
configure_file(input: 'systemd/waggled.service', output: 'waggled.service', capture: true,
  command: [sed, 's,/usr/bin/waggled,' + prefix / get_option('bindir') / 'waggled,', '@INPUT@'],
  install: true, install_dir: unit_dir)
configure_file(input: 'systemd/waggled-containerd.service', output: 'waggled-containerd.service', capture: true,
  command: [sed, 's,/usr/lib/waggle,' + prefix / 'lib/waggle,', '@INPUT@'], install: true, install_dir: unit_dir)
install_data('systemd/bind-store.sh', rename: 'bind-store', install_dir: prefix / 'lib/waggle', install_mode: 'rwxr-xr-x')
install_data('systemd/adapt-unit.sh', rename: 'adapt-unit', install_dir: prefix / 'lib/waggle', install_mode: 'rwxr-xr-x')
install_data('systemd/waggled.socket', install_dir: unit_dir)
install_data('systemd/waggle.sysctl', rename: '50-waggle.conf', install_dir: prefix / 'lib/sysctl.d')
install_data('systemd/waggle.sysusers', rename: 'waggle.conf', install_dir: prefix / 'lib/sysusers.d')
install_data('first-start.sh', rename: 'first-start', install_dir: prefix / 'lib/waggle', install_mode: 'rwxr-xr-x')

install_data('waggle.yaml', install_dir: get_option('datadir') / 'doc/waggle/examples')
# The daemon reads /etc/waggle/waggle.yaml whatever the prefix; one that is there stays. Where /etc is not this
# installation's sysconfdir, first-start copies the file there.
if prefix / get_option('sysconfdir') == '/etc'
  meson.add_install_script('sh', '-c',
    'test -e "$DESTDIR/etc/waggle/waggle.yaml" || install -D -m 644 "$0" "$DESTDIR/etc/waggle/waggle.yaml"',
    meson.current_source_dir() / 'etc/waggle.yaml')
else
  install_data('etc/waggle.yaml', install_dir: prefix / 'lib/waggle')
endif

# Made from what the programs say of themselves, and from docs/. A cross build runs them through its exe_wrapper.
if not meson.can_run_host_binaries()
  warning('The cross file has no exe_wrapper, so the manual and the completions are left out.')
  subdir_done()
endif
wrapper = find_program('exe_wrapper', 'env')
manual = []
manual_sources = files(
  'manual/help_text.py',
  '../docs/guide/network.md',
  '../docs/guide/operations.md',
  '../docs/guide/restarts.md',
  '../docs/guide/troubleshooting.md',
  '../docs/reference/configuration.md',
  '../docs/reference/configuration-syntax.md',
  '../docs/reference/credentials.md',
)
foreach page : ['waggled.8', 'waggle.1', 'waggle.yaml.5']
  manual += custom_target(page, input: ['manual/man.py', 'manual' / page + '.md'], output: page, capture: true,
    command: [python, '@INPUT0@', '@INPUT1@', meson.project_version(), programs_dir, wrapper],
    depend_files: manual_sources, depends: built_programs, install: true,
    install_dir: get_option('mandir') / 'man' + page.split('.')[-1])
endforeach
foreach shell, place : {'bash': ['waggle', 'bash-completion/completions'], 'zsh': ['_waggle', 'zsh/site-functions'],
                        'fish': ['waggle.fish', 'fish/vendor_completions.d']}
  manual += custom_target('completion for ' + shell, output: place[0], capture: true,
    command: [wrapper, programs_dir / 'waggle', 'completion', shell],
    depends: built_programs, install: true,
    install_dir: get_option('datadir') / place[1])
endforeach
alias_target('manual', manual)
