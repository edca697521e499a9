# What host-networks.sh records of its work, and how a probe compares the rules with that.
RULES_TABLE='inet microvm-networks'
RULES_RECORD=/run/pulumi-microvm/network-rules
PLAN_RECORD=/run/pulumi-microvm/network-plan

rules_digest() {
  # The family and the name.
  # shellcheck disable=SC2086
  nft --stateless list table $RULES_TABLE 2>/dev/null | cksum
}

# lock_policies update|get|delete SELECTOR: the IPsec policies for a line `lock` of the plan. They
# block forwarded packets, except those that our rules have marked: nixos/lib/networkRules.nix. The
# policies of a real tunnel have lower numbers, and come first.
# shellcheck disable=SC2086
lock_policies() {
  block='' allow=''
  [ "$1" != update ] || block='action block priority 2000000001' allow='priority 2000000000'
  ip xfrm policy "$1" $2 dir fwd $block &&
    ip xfrm policy "$1" $2 dir fwd mark 0x10000000 mask 0x10000000 $allow
}
