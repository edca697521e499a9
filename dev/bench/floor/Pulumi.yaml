# The cost of the engine: the program only registers resources, and the provider only echoes.
name: floor
runtime:
  name: nodejs
  options:
    typescript: false
main: ../../../bin/dev/bench/floor/program.js
plugins:
  providers:
    - name: floor
      path: provider
options:
  refresh: always
