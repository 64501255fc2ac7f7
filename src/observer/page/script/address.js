// @ts-check
/**
 * The address of a view. It is the fragment of the URL, so it works wherever the page is mounted, and has no token.
 * @module
 */

/** @typedef {Readonly<Record<string, string | number | undefined | null>>} Fields */

/**
 * A query of these fields on top of `base`. An empty one is removed, apart from a key, which may be empty.
 * @param {Fields} fields
 * @param {URLSearchParams} [base]
 */
export function queryOf(fields, base) {
  const query = new URLSearchParams(base);
  for (const [name, value] of Object.entries(fields)) {
    if (value === undefined || value === null || value === "" && name !== "key") query.delete(name);
    else query.set(name, `${value}`);
  }
  return query;
}

/**
 * The address of a view.
 * @param {string} view
 * @param {Fields} [fields]
 * @param {URLSearchParams} [base]
 */
export function addressOf(view, fields = {}, base = undefined) {
  const query = queryOf(fields, base);
  return query.size === 0 ? `#/${view}` : `#/${view}?${query}`;
}

/**
 * The address of the workflow or durable actor that has an id, such as `/order/17`.
 * @param {"workflow" | "actor"} view
 * @param {string} id
 */
export function addressOfId(view, id) {
  const [, kind, ...key] = id.split("/");
  return addressOf(view, { kind, key: key.join("/") });
}

/** The view that the URL names; the overview has no name. */
export function currentAddress() {
  const [, view = "", query = ""] = /^#\/(\w*)(?:\?(.*))?$/s.exec(location.hash) ?? [];
  return { view, query: new URLSearchParams(query) };
}

/** The address of this view with other fields. @param {Fields} fields */
export function addressWith(fields) {
  const { view, query } = currentAddress();
  return addressOf(view, fields, query);
}
