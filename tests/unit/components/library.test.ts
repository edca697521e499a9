/** What a user's program gets from a Site, and what the Site refuses. */
import * as pulumi from "@pulumi/pulumi";
import type { RegisterResourceRequest } from "@pulumi/pulumi/proto/resource_pb";
import { NixClosure } from "../../../components/resources";
import { CustomResourceBase } from "../../../components/sdk/managed";
import { knownOutput } from "../../../components/sdk/registration";
import { reserveSiteNames, requireValidSiteArgs } from "../../../components/siteChecks";
import type { SiteModel } from "../../../src/site/model";
import { libraryPage } from "../../../dev/tools/schema/libraryPage";
import { schemaResources } from "../../../dev/tools/schema/packageSchema";
import { resourceProperties } from "../../../dev/tools/schema/resourceProperties";
import { read } from "../../documents";
import { plainLabModel } from "../../siteFiles";
import { propertiesOf, registerAll, registerSite } from "./registrations";

const model = plainLabModel();
const PROVIDER = "pulumi:providers:kubernetes";
const API = "microvm:index:ClusterApi";

afterEach(() => pulumi.runtime.disconnect());

type Requests = RegisterResourceRequest[];

const lastOfType = (requests: Requests, type: string): RegisterResourceRequest | undefined =>
  requests.findLast((one) => one.getType() === type);

const dependencies = (requests: Requests, type: string): string[] | undefined =>
  lastOfType(requests, type)
    ?.getDependenciesList()
    .map((urn) => urn.replace(/.*:index:/, ""))
    .sort();

describe("a changed model", () => {
  test("with a mistyped hypervisor is refused before anything is registered", async () => {
    const vms = model.vms.map((vm) => (vm.name === "kw2" ? { ...vm, hypervisor: "hv7" } : vm));
    const answer = jest.fn();
    await expect(registerSite({ ...model, vms }, answer)).rejects.toThrow(
      /Site lab: vms.kw2.hypervisor: there is no hypervisor hv7; .*known: hv1, hv2/,
    );
    await pulumi.runtime.disconnect();
    expect(answer).not.toHaveBeenCalled();
  });

  test("needs a system for each VM", () => {
    const built = { version: 1 as const, machines: {}, hypervisors: {}, warnings: [] };
    expect(() => requireValidSiteArgs("lab", { model, built })).toThrow(
      /vms.kc1: .*no system.*evaluateSite[^]*vms.kw2: /,
    );
  });
});

describe("a second Site", () => {
  const plain = { ...model };
  delete plain.cluster;

  async function claim(second: SiteModel, parentType?: string): Promise<void> {
    await knownOutput((await registerSite(model)).site.vms);
    const options = parentType ? { parent: new pulumi.ComponentResource(parentType, "p") } : {};
    const site = new pulumi.ComponentResource("pulumi-microvm:components:Site", "b", {}, options);
    return reserveSiteNames(site, "b", second);
  }

  test("cannot have a cluster too, or the same machines", async () => {
    await expect(claim({ ...model, hypervisors: [] })).rejects.toThrow(
      /lab and b both have a cluster.*own stack/,
    );
    await expect(claim(plain)).rejects.toThrow(/both have the hypervisor hv1.*the VM kc1/);
  });

  test("is accepted if its URNs differ", async () => {
    const hypervisors = model.hypervisors.map((one) => ({ ...one, forget: true }));
    await expect(claim({ ...plain, hypervisors })).resolves.toBeUndefined();
    await expect(claim(model, "test:index:Region")).resolves.toBeUndefined();
  });
});

describe("the parts of a Site", () => {
  test("a resource can depend on one of them", async () => {
    const { requests, site } = await registerSite(model);
    const awaited = async (part: pulumi.Input<pulumi.Resource>): Promise<string[] | undefined> => {
      await knownOutput(
        new CustomResourceBase("test:index:Own", "a", {}, { dependsOn: [part] }).urn,
      );
      return dependencies(requests, "test:index:Own");
    };
    const vm = site.getVm("kw2");
    expect(await awaited(vm)).toEqual(["MicroVm::kw2", "NixClosure::kw2", "Volume::kw2-var"]);
    expect(await awaited(vm.ready)).toEqual(["K0sNode::kw2"]);
    expect(await awaited(site.getHypervisor("hv1"))).toEqual(["Hypervisor::hv1"]);
    expect(await awaited(site.getCluster())).toContain("K0sNode::kw1");
    expect(await knownOutput(vm.output)).toMatchObject({ address: "198.18.0.32", running: true });
  });

  test("one that the site lacks is an error", async () => {
    const { site } = await registerSite(model);
    expect(() => site.getVm("kw7")).toThrow(/no VM kw7; did you mean kw1/);
    expect(() => site.getHypervisor("constructor")).toThrow("no hypervisor constructor");
    expect(() => site.getFlux()).toThrow("no Flux");
  });

  test("the VM of a copy has its name in the site file too", async () => {
    const vms = model.vms.map((vm) => ({ ...vm, name: `dev-2-${vm.name}`, nameInSite: vm.name }));
    const { site } = await registerSite({ ...model, vms });
    expect(site.getVm("kw1")).toBe(site.getVm("dev-2-kw1"));
  });

  test("they do not become stack outputs of a program that exports the Site", async () => {
    const { site } = await registerSite(model);
    const keys = Object.keys(site).filter((key) => !key.startsWith("__"));
    expect(keys.sort()).toEqual([
      "cluster",
      "hypervisors",
      "kubeconfig",
      "ownership",
      "urn",
      "vms",
    ]);
  });
});

describe("the provider for Kubernetes", () => {
  test("is registered only on request", async () => {
    const { requests } = await registerAll(model);
    expect(requests.filter((one) => [API, PROVIDER].includes(one.getType()))).toEqual([]);
  });

  test.each([false, true])("depends on all members (preview: %s)", async (isPreview) => {
    const { requests, site } = await registerSite(model, undefined, isPreview);
    expect(site.getKubernetesProvider()).toBe(site.getKubernetesProvider());
    await knownOutput(site.getKubernetesProvider().urn);
    expect(dependencies(requests, PROVIDER)).toContain("ClusterApi::cluster");
    const members = model.vms.map(({ name }) => `K0sNode::${name}`);
    expect(dependencies(requests, API)).toEqual([
      "K0sCluster::cluster",
      ...members,
      "VolumeRetention::volumes",
    ]);
    const inputs = propertiesOf(lastOfType(requests, PROVIDER)?.getObject()?.toJavaScript());
    expect(inputs).toMatchObject({
      clusterIdentifier: "AB:CD",
      skipUpdateUnreachable: "true",
      kubeconfig: { [pulumi.runtime.specialSigKey]: pulumi.runtime.specialSecretSig },
    });
    // A destroy would delete an object that the provider has taken over.
    expect(inputs).not.toHaveProperty("upsertExistingObjects");
  });
});

test("a resource of a user has each output of the schema", async () => {
  const state = { paths: { runner: "/nix/store/x" }, packages: { hello: "2" } };
  await pulumi.runtime.setMocks({ newResource: () => ({ id: "a", state }), call: () => ({}) });
  const args = { host: "hv1", machineId: "m", name: "a", roots: {}, build: "host" } as const;
  const { paths, packages } = new NixClosure("a", args);
  expect(await knownOutput(pulumi.output({ paths, packages }))).toEqual(state);
});

test("each input and output has a description", () => {
  const all = schemaResources().flatMap(({ inputs, outputs }) => [...inputs, ...outputs]);
  expect(all.filter(({ description }) => description === "")).toEqual([]);
});

test("the generated files are current: npm run schema", () => {
  expect(read("src/contract/resources/generated.ts")).toBe(resourceProperties());
  expect(read("docs/library.md")).toBe(libraryPage());
});
