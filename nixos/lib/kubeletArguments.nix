# Passes flags to the kubelet through the command line of k0s. k0s reads only the last
# --kubelet-extra-args, so the flags go into those of the user, if there are any. They come first
# there, and the user's value of the same flag wins.
#
# flags      words without blanks and quotes
# extraArgs  the user's arguments of k0s, in the syntax of ExecStart
#
# Returns the parts of ExecStart that replace extraArgs.
{ lib }:
flags: extraArgs:
let
  name = "--kubelet-extra-args";
  # systemd reads \s as a blank within a word, both inside and outside quotes.
  ours = "${name}=${lib.concatStringsSep "\\s" flags}";
  # The value follows `=`, or is the next word. A quote that closes the name must stay.
  parts = builtins.split "${name}(=|([\"']?)[[:space:]]+)" extraArgs;
  extend =
    part: if builtins.isString part then part else "${ours}\\s${toString (builtins.elemAt part 1)}";
in
if flags != [ ] && builtins.length parts > 1 then
  [ (lib.concatMapStringsSep "" extend parts) ]
else
  lib.optional (flags != [ ]) ours ++ lib.optional (extraArgs != "") extraArgs
