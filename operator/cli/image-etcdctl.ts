import { withoutOverriddenVariables } from "../etcd/etcdctl-settings.ts";
import { ownMemberSettings } from "./own-member-settings.ts";

/** `etcdctl` in the image: runs etcd's own program. In a member's pod, it connects to that member unless told otherwise. */
const ETCDCTL = "/usr/local/libexec/etcdctl";

const args = process.argv.slice(2);
process.execve?.(ETCDCTL, ["etcdctl", ...args], {
  ...withoutOverriddenVariables(ownMemberSettings(process.env), args),
  ...process.env,
});
