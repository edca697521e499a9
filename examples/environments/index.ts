export { run as default } from "pulumi-microvm";
