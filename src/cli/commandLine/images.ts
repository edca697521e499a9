/** The command for container images. */
import type { Command } from "commander";
import type { CliContext } from "./invocation";
import { selectByHolder } from "../../temporaryClusters/cli";
import { parseNonEmptyText } from "./values";

export function addImageCommands(program: Command, { terminal, shared }: CliContext): void {
  program
    .command("images")
    .description("put your own container images on the workers")
    .command("load")
    .description("load archives of docker save, Podman or dockerTools into each worker")
    .argument("<files...>", "the archives, which may be compressed; - is stdin")
    .option(
      "--holder <holder>",
      "load them into this holder's temporary cluster",
      parseNonEmptyText,
    )
    .action(async (files: string[], { holder }: { holder?: string }) => {
      const { imagesLoadCommand } = await import("../../commands/images/command.js");
      const target = await selectByHolder(await shared(), holder);
      await imagesLoadCommand(terminal, files, target);
    });
}
