/** The rules by which programs in Go use a proxy. */
import { usesHttpsProxy } from "../../../../../src/provider/resources/clusterApi/proxy";

const HTTPS_PROXY = "http://proxy.example.org:3128";

test.each([
  ["192.0.2.20", "", true],
  ["192.0.2.20", "localhost, 192.0.2.20", false],
  ["192.0.2.20", "192.0.2.2", true],
  ["192.0.2.20", "192.0.2.0/24", false],
  ["192.0.2.20", "198.51.100.0/24,192.0.2.0/99", true],
  ["192.0.2.20", "192.0.2.20:6443", false],
  ["192.0.2.20", "192.0.2.20:443", true],
  ["192.0.2.20", "*", false],
  ["K8s.example.org", "k8s.example.ORG", false],
  ["k8s.example.org", "example.org", false],
  ["k8s.example.org", ".example.org", false],
  ["k8s.example.org", "*.example.org", false],
  ["k8s.example.org", "s.example.org", true],
  ["example.org", ".example.org", true],
  ["localhost", "", false],
  ["127.0.0.2", "", false],
])("%s with NO_PROXY=%j: %j", (endpoint, NO_PROXY, expected) => {
  expect(usesHttpsProxy({ HTTPS_PROXY, NO_PROXY }, endpoint, 6443)).toBe(expected);
  const lower = { HTTPS_PROXY: "", https_proxy: HTTPS_PROXY, no_proxy: NO_PROXY };
  expect(usesHttpsProxy(lower, endpoint, 6443)).toBe(expected);
});

test("without HTTPS_PROXY there is no proxy", () => {
  expect(usesHttpsProxy({ HTTP_PROXY: HTTPS_PROXY }, "192.0.2.20", 6443)).toBe(false);
});
