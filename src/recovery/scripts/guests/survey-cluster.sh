# needs: say
# What `pulumi-microvm init --from-inventory` reads on a controller. It changes nothing.
read_parameters
set +e
say ca cat /var/lib/k0s/pki/ca.crt
finish
