/** Throws unless this process runs as root on Linux, which a throwaway cluster requires. */
export function requireRootOnLinux(): void {
  if (process.platform !== "linux")
    throw new Error(
      "a throwaway cluster needs Linux: on other systems, use the context of your own cluster (kind, minikube, …)",
    );
  if (process.getuid?.() !== 0)
    throw new Error(
      "a throwaway cluster needs root, for containers and their network: use sudo, or use your own cluster",
    );
}
