# The web page and the API's description are compiled into the program.
ops_sources += custom_target('web_files',
  input: ['index.html', 'icon.svg', 'page.css', 'chart.js', 'dom.js', 'format.js', 'lists.js', 'members.js', 'page.js', 'poll.js',
          'status.js', 'widgets.js', meson.project_source_root() / 'api/openapi.yaml'],
  output: 'web_files.cpp',
  command: [find_program('python3'), files('embed.py'), '@OUTPUT@', '@INPUT@'])
