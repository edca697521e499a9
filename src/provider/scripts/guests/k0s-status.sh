# needs: facts k0s
# Prints the status of k0s on a controller, as JSON in base64. It contains the whole configuration,
# which can have passwords. So only the provider gets the output. Changes nothing.
read_parameters
require_k0s
status=$(run_k0s 30 status --out=json) || fail operation "k0s does not show its configuration"
fact status "$(printf '%s' "$status" | base64 -w 0)"
finish
