import { expect, test } from "vitest";
import { memberLocalAddress } from "#/server/process/config/cluster/member-local-address.ts";
import { loadValid } from "../load.ts";

const GATE = "--feature-gates SetMemberLocalAddr=true";

test.each([
  ["http://10.0.0.7:2380", "10.0.0.7"],
  ["http://127.0.0.1:2380,http://10.0.0.7:2380", "10.0.0.7"],
  ["http://0.0.0.0:2380,http://[fd00::7]:2380", "fd00::7"],
  ["http://m0.example.org:2380", undefined],
  ["http://[::1]:2380,http://localhost:2380", undefined],
])("with the peer URLs %s, the local address is %s if the feature gate is on, and unset otherwise", (urls, address) => {
  const config = loadValid(`--initial-advertise-peer-urls ${urls} --name m0`);
  expect(memberLocalAddress(config)).toBeUndefined();
  expect(memberLocalAddress(loadValid(`--initial-advertise-peer-urls ${urls} --name m0 ${GATE}`))).toBe(address);
});
