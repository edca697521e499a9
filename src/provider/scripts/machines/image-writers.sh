# needs: lib
# Prints `writer`, the image and the program or loop device, for each image that one has open for
# writing. A reader, such as a backup, does no harm. Only reads.
# p_asked: paths, separated by blanks; a path has none
read_parameters
for image in $p_asked; do
  [ -f "$image" ] || continue
  # The mode of a link in /proc/PID/fd is the mode in which the file was opened.
  find /proc/[0-9]*/fd -maxdepth 1 -lname "$(readlink -f "$image")" -perm -200 -printf '%h\n' \
    2>/dev/null | sed -n "s|^/proc/\([0-9]*\)/fd\$|writer$TAB$image${TAB}process \1|p"
  losetup -n -O NAME,RO -j "$image" 2>/dev/null |
    awk -v image="$image" '$2 == 0 { print "writer\t" image "\t" $1 }'
done
finish
