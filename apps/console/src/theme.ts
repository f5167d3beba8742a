// Light or dark: as the system has it, until the user chooses.
import { useSyncExternalStore } from "react";

export type Theme = "light" | "dark";

const key = "theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const changes = new EventTarget();

/** Reading `prefersDark.matches` anywhere else can make Chromium drop its change event. */
export function applyTheme(): void {
  const chosen = localStorage.getItem(key) ?? (prefersDark.matches ? "dark" : "light");
  document.documentElement.dataset["theme"] = chosen;
  prefersDark.addEventListener("change", applyTheme);
  changes.dispatchEvent(new Event("change"));
}

function currentTheme(): Theme {
  return document.documentElement.dataset["theme"] === "dark" ? "dark" : "light";
}

export function chooseTheme(theme: Theme): void {
  localStorage.setItem(key, theme);
  applyTheme();
}

function subscribe(onChange: () => void): () => void {
  changes.addEventListener("change", onChange);
  return () => changes.removeEventListener("change", onChange);
}

export function useTheme(): Theme {
  return useSyncExternalStore(subscribe, currentTheme);
}
