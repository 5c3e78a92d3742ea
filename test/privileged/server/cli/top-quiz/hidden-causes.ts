import { KV, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { CpuCgroup } from "#/test/support/faults/cpu-cgroup.ts";
import { MachineChanges } from "#/test/support/faults/machine-changes.ts";
import { delayingProxy } from "./delaying-proxy.ts";
import { rangeOf, VALUE, watchOf } from "./ordinary-traffic.ts";

function flood(workers: number, call) {
  return ({ connection, signal }) =>
    Promise.all(
      Array.from({ length: workers }, async (_, worker) => {
        for (let turn = 0; !signal.aborted; turn++) await call(connection, `${worker}-${turn}`);
      }),
    );
}

/**
 * Each function draws the strength of one cause. `options` go to the cluster, and `run` starts beside the ordinary traffic.
 * `answer` has the fields that the first finding must have.
 */
export const HIDDEN_CAUSES = {
  "nothing at all": () => ({ answer: undefined }),
  "a slow disk"({ random, member }) {
    const calls = "pwrite64,pwritev,fdatasync";
    const delay = ["-e", `trace=${calls}`, "-e", `inject=${calls}:delay_exit=${30 + random.below(120)}ms`];
    const strace = ["strace", "-D", "-f", "--seccomp-bpf", "-o", "/dev/null", ...delay];
    return {
      options: { wrapper: ({ name }) => (name === member ? strace : []) },
      answer: { cause: "disk", members: [member] },
    };
  },
  "a slow link"({ random, member, stack }) {
    const delayMs = 15 + random.below(45);
    return {
      options: {
        advertisedPeerPort: (index, port) => (`m${index}` === member ? delayingProxy(stack, port, delayMs) : port),
      },
      answer: { cause: "link", members: [member] },
    };
  },
  "a CPU limit": ({ random, member, stack }) => ({
    run({ pid }) {
      const cgroup = new CpuCgroup(stack.use(new MachineChanges()));
      cgroup.add(pid);
      cgroup.throttle({ quotaMs: 10 + random.below(30), periodMs: 100 });
      stack.defer(() => cgroup.release());
    },
    answer: { cause: "cpuLimit", members: [member] },
  }),
  "a client that lists everything": ({ random, client }) => ({
    run: flood(1 + random.below(4), (connection) => connection.call(KV.method.range, rangeOf("/registry/"))),
    answer: { cause: "load", client, operation: "list", prefix: "/registry/" },
  }),
  "a hot key"({ random, client }) {
    const key = `/registry/configmaps/default/lock-${random.below(1000)}`;
    const [operation, method] = random.below(2) === 0 ? ["write", KV.method.put] : ["read", KV.method.range];
    const request = { key: Buffer.from(key), ...(operation === "write" && { value: VALUE }) };
    return {
      run: flood(16 + random.below(48), (connection) => connection.call(method, request)),
      answer: { cause: "load", client, operation, key },
    };
  },
  "a flood of events": ({ random, client }) => ({
    run: flood(16 + random.below(48), (connection, id) =>
      connection.call(KV.method.put, {
        key: Buffer.from(`/registry/events/noisy/${id}`),
        value: VALUE.subarray(0, 700),
      }),
    ),
    answer: { cause: "load", client, operation: "write", prefix: "/registry/events/", key: undefined },
  }),
  "a watcher that does not read": ({ member, client }) => ({
    // The client takes the first response, and leaves the rest of the history unread.
    run: ({ connection, signal }) => connection.stream(Watch.method.watch, watchOf("/registry/", 1n), signal).next(),
    answer: { cause: "client", members: [member], client },
  }),
};
