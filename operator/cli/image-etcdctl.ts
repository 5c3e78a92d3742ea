import { withoutOverriddenVariables } from "../etcd/etcdctl-settings.ts";
import { ownMemberSettings } from "./own-member-settings.ts";

/**
 * The path of etcd's own etcdctl. This file is the container image's `etcdctl` command, which wraps that binary. In a
 * member's pod, the wrapper connects to that member by default.
 */
const ETCDCTL = "/usr/local/libexec/etcdctl";

const args = process.argv.slice(2);
process.execve?.(ETCDCTL, ["etcdctl", ...args], {
  ...withoutOverriddenVariables(ownMemberSettings(process.env), args),
  ...process.env,
});
