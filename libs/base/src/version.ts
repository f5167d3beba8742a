/** The version in the root package.json; a test compares the two. */
export const version = "0.5.0-dev";
