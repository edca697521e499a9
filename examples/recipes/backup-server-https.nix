# HTTPS for backup-server.nix, with a certificate from Let's Encrypt. It proves the name through
# your DNS provider, so the server needs no open port to the internet.
# Let the name point to the server, and pass rest:https://backup.example.org:8000/home to
# `backup setup`. For a certificate of your own CA, put that CA into cluster.backup.ca.
{
  security.acme.acceptTerms = true;
  security.acme.certs."backup.example.org" = {
    email = "you@example.org";
    dnsProvider = "cloudflare";
    environmentFile = "/root/acme.env";   # has the line CLOUDFLARE_DNS_API_TOKEN=...
    group = "restic";
    reloadServices = [ "restic-rest-server.service" ];
  };
  services.restic.server.extraFlags = [
    "--tls"
    "--tls-cert=/var/lib/acme/backup.example.org/fullchain.pem"
    "--tls-key=/var/lib/acme/backup.example.org/key.pem"
  ];
  systemd.services.restic-rest-server = {
    wants = [ "acme-backup.example.org.service" ];
    after = [ "acme-backup.example.org.service" ];
  };
}
