/** The kernel lowers this to `net.core.somaxconn`, which is the backlog that etcd uses. */
export const BACKLOG = 65_535;
