// Login with a token or with the file of `steer users add`, for a dashboard that many users share.

import { fill, h } from "../dom.js";

const FILE_BYTES_MAX = 64 * 1024;

/** Return the values of a key in a configuration file. The file itself never leaves the browser. */
function valuesOf(text, key) {
  return [...text.matchAll(new RegExp(`^ +${key}: ['"]?([\\w.-]+)`, "gm"))].map((found) => found[1]);
}

/**
 * Return the form.
 * @param {string} notice why the last session ended, or nothing
 * @param {(key: string) => void} done called with the secret of the new session
 */
export function login(notice, done) {
  const token = h("input", { type: "password", autofocus: true, required: true, autocomplete: "off", placeholder: "or a token", "aria-label": "Token" });
  const button = h("button", { class: "primary" }, "Log in");
  const result = h("div", { class: "bad", role: "alert" }, notice);
  const send = async (namespace) => {
    button.disabled = true;
    fill(result);
    try {
      if (!/^[\x21-\x7e]+$/.test(token.value.trim())) throw new Error("This is not a token.");
      // In a header, because addresses are logged and bodies of forms are kept by browsers.
      const headers = { Authorization: `Bearer ${token.value.trim()}`, ...namespace ? { "X-Namespace": namespace } : {} };
      const response = await fetch("/login", { method: "POST", headers });
      if (!response.ok) throw new Error(await response.text());
      done((await response.json()).key);
    } catch (error) {
      fill(result, error.message);
      button.disabled = false;
      token.select();
    }
  };
  const open = async ({ target }) => {
    const text = await target.files[0]?.slice(0, FILE_BYTES_MAX).text() ?? "";
    const tokens = valuesOf(text, "token");
    target.value = "";
    if (tokens.length !== 1) {
      fill(result, "This file does not have exactly one token. Choose the file that steer users add has written.");
      return;
    }
    token.value = tokens[0];
    await send(valuesOf(text, "namespace")[0]);
  };
  return h("form", { class: "card login", onsubmit: (event) => { event.preventDefault(); send(); } },
    h("span", { class: "brand" }, h("img", { src: "/icon.svg", alt: "" }), "Steersman"),
    h("label", {}, "Your configuration file", h("input", { type: "file", onchange: open })),
    token, button, result,
    h("p", { class: "quiet" }, "An administrator writes the file with ", h("code", {}, "steer users add NAME"), "."));
}

/** End the session. The server then closes the connections of all its pages, which show the form again. */
export async function logout() {
  const key = localStorage.secret;
  localStorage.removeItem("secret");
  await fetch("/logout", { method: "POST", headers: { Authorization: `Bearer ${key}` } });
}
