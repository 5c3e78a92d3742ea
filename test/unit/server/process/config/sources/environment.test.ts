import { describe, expect, test } from "vitest";
import { loadRefusal, loadValid, loadWarnings } from "../load.ts";

describe("the environment", () => {
  test("sets the options that no flag sets", () => {
    const env = { ETCD_NAME: "a", ETCD_SNAPSHOT_COUNT: "7", ETCD_AUTO_TLS: "true" };
    expect(loadValid("--snapshot-catchup-entries=3", { env })).toMatchObject({
      name: "a",
      snapshotCount: 7,
      snapshotCatchupEntries: 3,
      clientTls: { autoTls: true },
    });
  });

  test("treats an empty variable as unset", () => {
    expect(loadValid("", { env: { ETCD_NAME: "" } }).name).toBe("default");
  });

  test("may not set an option that the command line also sets", () => {
    expect(loadRefusal("--name a", { env: { ETCD_NAME: "b" } })).toEqual({
      exitCode: 1,
      message:
        'conflicting environment variable "ETCD_NAME" is shadowed by corresponding command-line flag ' +
        "(either unset environment variable or disable flag)",
    });
  });

  test("is refused if a variable has an invalid value", () => {
    expect(loadRefusal("", { env: { ETCD_HEARTBEAT_INTERVAL: "x" } })).toEqual({
      exitCode: 1,
      message: 'invalid value "x" for ETCD_HEARTBEAT_INTERVAL: parse error',
    });
  });

  test("produces a warning for an ETCD_ variable that matches no flag", () => {
    const env = { ETCD_NAME: "a", ETCD_NAMES: "b", ETCD_UNSUPPORTED_ARCH: "arm", ETCDCTL_API: "3", PATH: "/bin" };
    expect(loadWarnings("--data-dir d", { env })).toEqual(["unrecognized environment variable | ETCD_NAMES"]);
  });

  test("requires advertise client URLs when listen client URLs are set, as the flags do", () => {
    const env = { ETCD_LISTEN_CLIENT_URLS: "http://127.0.0.1:1" };
    expect(loadRefusal("", { env }).message).toMatch(/^--advertise-client-urls is required/);
  });
});
