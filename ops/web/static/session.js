// Detects an expired session. This server or the university's proxy then sends the user to a sign-in page.

/** Return whether the response to a fetch with `redirect: "manual"` asks the user to sign in. */
export const leadsAway = (answer) => answer.type === "opaqueredirect" || answer.status === 401;
