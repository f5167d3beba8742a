// Light or dark: as the system has it, until the user chooses.
import { useSyncExternalStore } from "react";

export type Theme = "light" | "dark";

const key = "theme";
const prefersDark = matchMedia("(prefers-color-scheme: dark)");
const changes = new EventTarget();

function currentTheme(): Theme {
  const chosen = localStorage.getItem(key) ?? (prefersDark.matches ? "dark" : "light");
  return chosen === "dark" ? "dark" : "light";
}

export function applyTheme(): void {
  document.documentElement.dataset["theme"] = currentTheme();
  prefersDark.addEventListener("change", applyTheme);
  changes.dispatchEvent(new Event("change"));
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
