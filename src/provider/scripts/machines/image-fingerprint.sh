# image_fingerprint PATH: a short text that names this file. A copy, and a file that was made anew
# at the same path, have another one. Empty if the file system does not record when a file was made.
image_fingerprint() {
  made=$(stat -c %W -- "$1")
  if [ "$made" = 0 ] || [ "$made" = - ]; then return 0; fi
  printf '%s %s\n' "$(stat -c %i -- "$1")" "$made" | sha256sum | cut -c 1-8
}
