import { environment } from "../environment.ts";

export default environment({
  host: {
    address: "192.0.2.12",
    ssh: {
      hostKey: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIL9BMpfPJUyeDm3J0ha/7EHgOm4H1z4N/fTJBTV1vGuF",
    },
    nic: "eno1",
    hostIp: "192.0.2.12/24",
  },
  firstAddress: 50,
  apps: 1,
  keepsData: false,
});
