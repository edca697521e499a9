# needs: k0s-operation
# Makes a new identity for the provider, even if there is one, because it may expire soon. Runs on a
# controller.
lock 4 host
require_role controller
working
mint_identity
finish
