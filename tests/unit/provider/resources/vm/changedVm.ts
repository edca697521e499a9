/** A VM that runs runner and system `a`, while the site has `b`, on the same hardware. */
import { inputs, outputs } from "../../../../../src/contract/resources/microVm";
import type { VmSpec, State } from "../../../../../src/provider/resources/vm/state";

export const path = (name: string): string => `/nix/store/${"0".repeat(32)}-${name}`;

export const siteVm = (more: Partial<VmSpec> = {}): VmSpec =>
  inputs.parse({
    host: "hv1",
    machineId: "0123456789abcdef".repeat(2),
    name: "kw1",
    runner: path("runner-b"),
    toplevel: path("system-b"),
    address: "192.0.2.31",
    hardware: "h",
    closureInfo: path("closure-info"),
    liveSwitch: true,
    ...more,
  });

export const runningVm = (more: Partial<State> = {}): State =>
  outputs.parse({
    runner: path("runner-a"),
    toplevel: path("system-a"),
    running: true,
    restart: "",
    booted: path("runner-a"),
    system: path("system-a"),
    bootedHardware: "h",
    stale: false,
    autostart: true,
    guestHostKey: "ssh-ed25519 AAAA",
    ownership: "owned",
    ...more,
  });
