import { describe, expect, test } from "vitest";
import { startMember, under, type Member } from "#/test/integration/server/api/services/access-fixture.ts";
import { EtcdctlWatch } from "#/test/support/clients/etcdctl-watch.ts";
import { TOKEN_KINDS } from "#/test/support/members/authentication.ts";
import { startProxy } from "#/test/support/members/running-proxy.ts";

const WATCHES = ["a/ --prefix --rev=1", "b/ --prefix --rev=1"];
const stateOf = ({ keys, cancellations }: EtcdctlWatch) => [...keys.toSorted(), ...cancellations];

describe.each(TOKEN_KINDS)("with %s tokens", (tokens) => {
  describe.each(["a member", "the gRPC proxy"])("through %s", (route) => {
    /** Starts two watches on one stream for Alice, and two for Bob. Then compacts the revisions that they last saw. */
    async function startWatches(member: Member, stack: DisposableStack): Promise<readonly EtcdctlWatch[]> {
      const endpoint =
        route === "a member" ? member.url : (await startProxy("kvorum", "grpc-proxy", [member.url])).address;
      const watches = ["alice", "bob"].map((name) =>
        stack.use(new EtcdctlWatch([endpoint], `${name}:secret`, WATCHES)),
      );
      for (const key of ["a/1", "b/1"]) await member.put(key, "");
      await expect
        .poll(() => watches.map(stateOf))
        .toEqual([
          ["a/1", "b/1"],
          ["a/1", "b/1"],
        ]);
      for (let write = 0; write < 3; write++) await member.put("other", "");
      await member.root.kv.compact({ revision: (await member.put("other", "")).header!.revision });
      return watches;
    }

    test("etcd's Go client learns why one watch of a stream has ended, and all others go on", async () => {
      const member = await startMember({ tokens });
      using stack = new DisposableStack();
      const watches = await startWatches(member, stack);
      await member.root.auth.roleRevokePermission({ role: "alice", ...under("a") });
      for (const key of ["a/2", "b/2"]) await member.put(key, "");
      await expect
        .poll(() => watches.map(stateOf))
        .toEqual([
          ["a/1", "b/1", "b/2", expect.stringContaining("etcdserver: permission denied")],
          ["a/1", "a/2", "b/1", "b/2"],
        ]);
    });

    test("after a change of password, etcd's Go client resumes without a gap only if it can log in", async () => {
      const member = await startMember({ tokens });
      using stack = new DisposableStack();
      const watches = await startWatches(member, stack);
      await member.root.auth.userChangePassword({ name: "alice", password: "new" });
      // etcdctl cannot learn another password. The member sees only a new hash, as for any change.
      await member.root.auth.userChangePassword({ name: "bob", password: "secret" });
      for (const key of ["a/2", "b/2"]) await member.put(key, "");
      const failed: unknown = expect.stringContaining("authentication failed");
      await expect
        .poll(() => watches.map(stateOf))
        .toEqual([
          ["a/1", "b/1", failed, failed],
          ["a/1", "a/2", "b/1", "b/2"],
        ]);
    });
  });
});
