// Finds keys in a text that a password manager or an editor may have quoted, padded or joined into one line. No effects.

/** It ends where the next one begins, in case the line break between them was dropped. */
const identityPattern = /AGE-SECRET-KEY-(?:(?!AGE-SECRET-KEY-)[\dA-Z-])*/g;
const recipientPattern = /\bage1[\da-z]*/g;

/**
 * A key in a comment counts only if there is no other: a key file that was joined into one line is a single comment,
 * whereas a key that was commented out beside another is meant to be unused.
 */
export function identitiesIn(text: string): string[] {
  return [...new Set(withoutComments(text).match(identityPattern) ?? text.match(identityPattern))];
}

export function recipientsIn(text: string): string[] {
  return [...new Set(withoutComments(text).match(recipientPattern))];
}

/** @returns undefined unless the text is 64 hexadecimal digits, perhaps in quotes */
export function hexadecimalKeyIn(text: string): string | undefined {
  return /^[\s"'`“”‘’\u200b]*([\da-f]{64})[\s"'`“”‘’\u200b]*$/i.exec(text)?.[1];
}

function withoutComments(text: string): string {
  return text.replaceAll(/#.*/g, "");
}
