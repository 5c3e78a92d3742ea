import { describe, expect, test } from "vitest";
import { verifyBootstrap } from "#/server/process/config/cluster/verify-bootstrap.ts";
import { sameUrlsByAddress } from "#/server/member/data-dir/bootstrap/same-urls.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { loadValid } from "../load.ts";

const ADDRESSES: Readonly<Record<string, string>> = { vm: "127.0.0.1", a: "10.0.0.1" };
const sameUrls = sameUrlsByAddress({
  resolveHost: async (host) => ADDRESSES[host] ?? host,
  clock: new ManualClock(),
  logger: silentLogger,
});

describe("verifyBootstrap", () => {
  test.each([
    "",
    "--name a",
    "--name a --initial-cluster a=http://127.0.0.1:2380",
    "--name a --initial-cluster a=http://a:1,b=http://b:1 --initial-advertise-peer-urls http://A:1",
    "--name a --initial-cluster a=http://a:1,a=http://a:2 --initial-advertise-peer-urls http://a:2,http://a:1",
    "--name a --initial-cluster a=http://a:1 --initial-cluster-state existing",
    "--name a --initial-cluster a=http://vm:2380 --initial-advertise-peer-urls http://127.0.0.1:2380",
    "--name a --initial-cluster a=http://vm:2380",
  ])("accepts the flags: %s", async (line) => {
    expect(await verifyBootstrap(loadValid(line), sameUrls)).toBeUndefined();
  });

  test.each([
    ["--name a --initial-cluster b=http://b:1", `couldn't find local name "a" in the initial cluster configuration`],
    ["--initial-cluster=", `couldn't find local name "default" in the initial cluster configuration`],
    [
      "--name a --initial-cluster a=http://a:1",
      "--initial-cluster has a=http://a:1 but missing from --initial-advertise-peer-urls=http://localhost:2380",
    ],
    [
      "--name a --initial-cluster a=http://a:1 --initial-advertise-peer-urls http://a:1,http://a:2",
      "--initial-advertise-peer-urls has http://a:2 but missing from --initial-cluster=a=http://a:1",
    ],
    [
      "--name a --initial-cluster a=http://a:1,b=http://a:1 --initial-advertise-peer-urls http://a:1",
      "initial cluster a=http://a:1,b=http://a:1 has duplicate url",
    ],
    [
      "--name a --initial-cluster a=http://vm:2380 --initial-advertise-peer-urls http://a:2380",
      "--initial-cluster has a=http://vm:2380 but missing from --initial-advertise-peer-urls=http://a:2380",
    ],
  ])("rejects the flags: %s", async (line, message) => {
    expect(await verifyBootstrap(loadValid(line), sameUrls)).toBe(message);
  });
});
