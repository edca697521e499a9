# What host-networks.sh records of its work, and how a probe compares the rules with that.
RULES_TABLE='inet microvm-networks'
RULES_RECORD=/run/pulumi-microvm/network-rules
PLAN_RECORD=/run/pulumi-microvm/network-plan

rules_digest() {
  # The family and the name.
  # shellcheck disable=SC2086
  nft --stateless list table $RULES_TABLE 2>/dev/null | cksum
}
