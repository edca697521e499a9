/** The mirrors of k0s-node, and the image cache of virtualization. */
import { IMAGE_CACHE_PORTS } from "../../../src/temporaryClusters/commands/init/imageCache";
import { read } from "../../documents";
import { complaint, edited, evaluate } from "../nix";

describe("mirrors", () => {
  const MIRRORS = "{ docker.io: http://a, quay.io: [https://z/v2/quay, https://b/quay] }";
  const SNIPPET = read("examples/recipes/own-mirror.nix");
  const hosts = (registry: string): string =>
    `c.environment.etc."k0s/containerd.d/certs.d/${registry}/hosts.toml".text`;
  const ofWorker = (expression: string, module = "{ }"): unknown =>
    evaluate(
      `let c = (t.systems site { guests = ${module}; }).machines.kw1; in ${expression}`,
      edited("lab", (text) => text.replace("\ncluster:\n", `$&  mirrors: ${MIRRORS}\n`)),
    );

  test("keep their order, have a short time limit, and leave the registry as the last", () => {
    const common = 'capabilities = ["pull", "resolve"]\ndial_timeout = "1s"';
    expect(ofWorker(`[ ${hosts("quay.io")} c.warnings (t.failing c) ]`)).toEqual([
      `[host."https://z/v2/quay"]\n${common}\noverride_path = true\n\n` +
        `[host."https://b/quay"]\n${common}\noverride_path = false\n`,
      [],
      [],
    ]);
  });

  test("keep the user's file from the manual, and warn that it replaces the mirrors", () => {
    expect(ofWorker(`[ ${hosts("docker.io")} c.warnings (t.failing c) ]`, SNIPPET)).toEqual([
      expect.stringMatching(/^server = .*\n\[host."https:\/\/mirror.example.org"\]\n.*\n.*\n$/),
      [expect.stringContaining("replaces the mirrors of docker.io")],
      [],
    ]);
  });

  test("accept the manual's CA of a registry, which is where containerd looks for it", () => {
    const recipe = read("examples/recipes/registry-ca.nix");
    const module = recipe.replace("builtins.readFile ./registry-ca.crt", '"PEM"');
    const file = (path: string): string => `c.environment.etc."k0s/containerd.d/${path}".text`;
    const isSame = `(${file("registry-ca.toml")} == ${file("pulumi-microvm-mirrors.toml")})`;
    const ca = file("certs.d/registry.example.org:5000/ca.crt");
    const found = ofWorker(`[ ${isSame} ${ca} c.warnings (t.failing c) ]`, module);
    expect(found).toEqual([true, "PEM", [], []]);
  });

  test("accept the plugin_config_path of NRI", () => {
    const line = 'plugin_config_path = "/etc/nri/conf.d"';
    const module = `{ environment.etc."k0s/containerd.d/nri.toml".text = ''${line}''; }`;
    expect(ofWorker("t.failing c", module)).toEqual([]);
  });

  test.each(['config_path = "/etc/certs"', '[plugins.images.registry.mirrors."a.b"]'])(
    "refuse a file with %s",
    (line) => {
      const module = `{ environment.etc."k0s/containerd.d/own.toml".text = ''${line}''; }`;
      const reason = "own.toml of your modules conflicts";
      expect(ofWorker("t.failing c", module)).toEqual([expect.stringContaining(reason)]);
    },
  );
});

describe("the image cache", () => {
  const ofHost = (expression: string, more = "", address = "10.0.0.1/24"): string =>
    `let c = t.virtualization [ t.parts.networks { ${more} } {
      microvm-virtualization.imageCache.address = "${address}";
    } ]; in ${expression}`;

  test("is off by default, and has the ports that init proposes", () => {
    const found = evaluate(`let c = t.virtualization [ ]; in
      [ c.environment.etc c.networking.firewall.extraCommands c.microvm-virtualization ]`);
    expect(found).toMatchObject([{}, "", { imageCache: { ports: IMAGE_CACHE_PORTS } }]);
  });

  test("has one address, no login, and an expiry", () => {
    const settings = 'builtins.fromJSON c.environment.etc."image-cache-docker.io.json".text';
    expect(evaluate(ofHost(`with ${settings}; [ http proxy ]`))).toEqual([
      { addr: "10.0.0.1:5001" },
      { remoteurl: "https://registry-1.docker.io", ttl: "168h" },
    ]);
  });

  test("both firewalls admit only the network of the VMs", () => {
    const rules = "with c.networking.firewall; [ extraCommands extraInputRules ]";
    expect(evaluate(ofHost(rules))).toEqual([
      expect.stringContaining("-s 10.0.0.1/24 -d 10.0.0.1 -p tcp --dport 5001"),
      "",
    ]);
    expect(evaluate(ofHost(rules, "networking.nftables.enable = true;"))).toEqual([
      "",
      expect.stringContaining("ip saddr 10.0.0.1/24 ip daddr 10.0.0.1 tcp dport 5001"),
    ]);
  });

  test("refuses all addresses, and that of a rented server", () => {
    expect(complaint(ofHost("t.failing c", "", "0.0.0.0/0"))).toContain("imageCache.address");
    const uplink = 'microvm-networks.uplink = { nic = "eno1"; addresses = [ "203.0.113.5/32" ]; };';
    expect(evaluate(ofHost("t.failing c", uplink, "203.0.113.5/24"))).toEqual([
      expect.stringContaining("is the address of the uplink"),
    ]);
  });
});
