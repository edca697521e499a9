# needs: facts k0s
# Prints the provider's identity: the CA, the certificate and the key, each in base64. Leaves out
# what does not exist. The key is secret, so only the provider gets the output. Changes nothing.
read_parameters
require_k0s
if has_k0s_data; then fact data yes; fi
own=$k0s_data/pki/$K0S_IDENTITY
if [ -s "$own.key" ] && [ -s "$own.crt" ]; then
  fact ca "$(base64 -w 0 "$k0s_data/pki/ca.crt")"
  fact certificate "$(base64 -w 0 "$own.crt")"
  fact key "$(base64 -w 0 "$own.key")"
fi
finish
