// The session is in local storage and not in a cookie, which a browser would also send to every other port of localhost.
const key = "session";

/** Exchanges the link in the address bar, if there is one. @returns empty without a session */
export async function obtainSession(): Promise<string> {
  const link = /^#link=(\w+)$/.exec(location.hash)?.[1];
  if (link !== undefined) {
    history.replaceState(null, "", "/");
    const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ link }) };
    const response = await fetch("/session", request).catch(() => undefined);
    if (response?.ok === true) localStorage.setItem(key, ((await response.json()) as { session: string }).session);
  }
  return localStorage.getItem(key) ?? "";
}
