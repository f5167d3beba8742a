// The build bundles the stylesheets that a module imports.
declare module "*.css";
