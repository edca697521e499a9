# needs: begin realise
# Sets temporary GC roots for store paths before they are copied. Nix ignores a root until its path
# is valid. The roots end with forget_expected, or with the next boot.
# p_key: the name of the roots
# p_paths: separated by blanks
set -f
working
journal "adding temporary GC roots for $p_key"
mkdir -p "$EXPECTED/$p_key" "$GCROOTS/auto"
chmod 0755 "$GCROOTS/auto"
for path in $p_paths; do
  set_link "$EXPECTED/$p_key/${path##*/}" "$path"
  # Nix removes a link in this directory when its target is gone.
  set_link "$GCROOTS/auto/pulumi-microvm-$p_key-$(printf %.32s "${path##*/}")" \
    "$EXPECTED/$p_key/${path##*/}"
done
finish
