import { AuthStore } from "#/server/state/auth/auth-store.ts";
import { WriteBuffer } from "#/server/storage/backend/write-buffer.ts";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";

/** A user that no EtcdUser made. */
export const MANUAL_USER = "manual";
const NAMES = ["a", "b", "c"];

/** Changes who may log in, and gives restored data the users that its snapshot had. */
export class UserMoves {
  /** For the users of each seed, its site and whether it has come from a volume. */
  seeds = new WeakMap();
  /** The users in each snapshot. A key that no Job has stored has those of `keepOldSnapshot`. */
  #snapshots = new Map();
  #old = new AuthStore(new WriteBuffer());
  #edits = 0;
  #simulation;

  constructor(simulation) {
    this.#simulation = simulation;
    simulation.members.restoredUsers = ({ cluster, disk }) => {
      const { spec, status } = simulation.cluster(cluster);
      const { key } = status.seeding?.snapshot ?? spec.bootstrap.restore;
      const users = copyUsers(disk.isPromoted ? disk.raft.users : (this.#snapshots.get(key) ?? this.#old));
      this.seeds.set(users, { site: cluster, isPromoted: disk.isPromoted === true, backup: copyUsers(users) });
      return users;
    };
  }

  /** Returns the users on the volumes of a site. */
  usersOf(site) {
    const { members } = this.#simulation;
    const rafts = members.processes.values().map((process) => process.cluster === site && members.raftOf(process));
    return rafts.find(Boolean)?.users;
  }

  /** Notes the users in the snapshots that are new. Call it after every round. */
  followSnapshots() {
    for (const [key, { raft }] of this.#simulation.environment.jobs.stores.snapshots)
      if (raft?.users && !this.#snapshots.has(key)) this.#snapshots.set(key, copyUsers(raft.users));
  }

  /** Gives the site EtcdUsers, and a user that a person has added with etcdctl. */
  createUsers(site) {
    const users = this.usersOf(site);
    users.addUser({ name: MANUAL_USER, hashedPassword: btoa("manual") });
    users.addRole(MANUAL_USER);
    users.grantRole(MANUAL_USER, MANUAL_USER);
    for (const [index, name] of NAMES.entries()) this.#create(site, name, index > 0);
  }

  keepOldSnapshot(site) {
    this.#old = copyUsers(this.usersOf(site));
    this.#simulation.environment.jobs.stores.addForeign("old");
  }

  /** Makes some random changes to the site's EtcdUsers and to its `spec.auth`. */
  changeUsers(site, random) {
    const { objects } = this.#simulation;
    if (!objects.find("clusters", site)) return;
    if (random.below(4) > 0) objects.patch("clusters", site, { spec: { auth: { enabled: true } } });
    for (const name of NAMES) {
      const change = random.below(5);
      const object = `${site}-${name}`;
      if (!objects.find("users", object)) this.#create(site, name, change % 2 === 0);
      else if (change === 0) objects.delete("users", object);
      else if (change === 1) objects.patch("users", object, { spec: { permissions: this.#newPermissions() } });
      else if (change === 2) objects.patch("users", object, { spec: { roles: ["missing"] } });
      else if (change === 3 && objects.find("secrets", object)?.data.password)
        objects.patch("secrets", object, { data: { password: btoa(`password ${++this.#edits}`) } });
    }
  }

  #create(site, user, hasPassword) {
    const name = `${site}-${user}`;
    const login = hasPassword ? "Password" : "Certificate";
    const spec = { clusterRef: { name: site }, login, permissions: this.#newPermissions() };
    this.#simulation.objects.create("users", etcdUser(spec, name));
  }

  #newPermissions() {
    return [{ access: "Read", key: `/${++this.#edits}` }];
  }
}

/** Copies users and roles, as a snapshot does. */
export function copyUsers(source) {
  const copy = new AuthStore(new WriteBuffer());
  for (const name of source.roleNames) {
    copy.addRole(name);
    for (const perm of source.permissionsOf(name)) copy.grantPermission({ name, perm });
  }
  for (const name of source.userNames) {
    const { password, options, roles } = source.user(name);
    copy.addUser({ name, options, hashedPassword: Buffer.from(password).toString("base64") });
    for (const role of roles) copy.grantRole(name, role);
  }
  if (source.isEnabled) copy.enable();
  return copy;
}

/** Describes how a user logs in, and what it may then do. */
export function loginOf(users, name) {
  if (!users.findUser(name)) return undefined;
  const { password, roles } = users.user(name);
  const permissions = roles.filter((role) => role !== "root").flatMap((role) => users.permissionsOf(role));
  return {
    password: Buffer.from(password).toString(),
    roles,
    keys: permissions.map(({ key }) => Buffer.from(key).toString()),
  };
}
