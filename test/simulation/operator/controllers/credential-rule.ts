import { keyPermissions } from "#/operator/etcd/key-permissions.ts";
import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import { userName, userRole } from "#/operator/types/user/user-names.ts";
import { InvariantViolation } from "./simulated-raft.ts";

/**
 * No limited user ever holds a newly issued credential that works outside its prefix, unless the owner has written
 * `auth.enabled: false`. The rule reads the members' own users at the moment at which the Secret is written.
 */
export class CredentialRule {
  #simulation;
  /** For each Secret's UID, its certificate and the EtcdCluster for which that was issued. */
  #issued = new Map();
  #violation;

  constructor(simulation) {
    this.#simulation = simulation;
    simulation.kube.store.onChange(({ type, object }) => {
      if (object.kind === "Secret" && type !== "DELETED") this.#violation ??= this.#judge(object);
    });
  }

  /** Call it after every round. */
  check() {
    if (this.#violation) throw new InvariantViolation(this.#violation);
  }

  #judge({ metadata, data }) {
    const { objects, members } = this.#simulation;
    const user =
      metadata.ownerReferences?.some(({ kind }) => kind === "EtcdUser") && objects.find("users", metadata.name);
    const cluster = user && objects.find("clusters", user.spec.clusterRef.name);
    const previous = this.#issued.get(metadata.uid);
    if (!cluster || previous?.certificate === data["tls.crt"]) return undefined;
    this.#issued.set(metadata.uid, { certificate: data["tls.crt"], clusterUid: cluster.metadata.uid });
    const isRenewal = previous && (previous.clusterUid === cluster.metadata.uid || cluster.spec.bootstrap?.adopt);
    if (isRenewal || cluster.spec.auth?.enabled === false) return undefined;
    const excess = describeExcess(members.rafts.get(incarnationOf(cluster))?.users, user);
    return excess && `EtcdUser ${metadata.name} got a new credential, although ${excess}`;
  }
}

function describeExcess(users, user) {
  if (!users?.isEnabled) return "authentication is off";
  const ownRole = userRole(user.metadata.name);
  const roles = users.userNames.includes(userName(user)) ? users.user(userName(user)).roles : [];
  if (roles.some((role) => role !== ownRole && !user.spec.roles?.includes(role))) return "its user has another role";
  const allowed = keyPermissions(user.spec.permissions).map(({ key }) => key);
  const held = roles.includes(ownRole) ? users.permissionsOf(ownRole) : [];
  return held.every(({ key }) => allowed.includes(Buffer.from(key).toString("hex")))
    ? undefined
    : "its user may use other keys";
}
