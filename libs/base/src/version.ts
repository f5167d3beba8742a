/** The version in the root package.json; a test compares the two. */
export const version = "0.7.0-dev";
