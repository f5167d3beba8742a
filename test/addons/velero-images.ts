// Velero's images, made from its unmodified programs.
import { writeFile } from "node:fs/promises";
import { addOnProgram, needsAddOns, type ImageContent } from "./images.ts";

export const [veleroImage, pluginImage] = ["velero/velero:v1.18.3", "velero/velero-plugin-for-aws:v1.14.3"];
export const withoutVelero = needsAddOns(
  "velero",
  "velero-restore-helper",
  "velero-plugin-for-aws",
  "velero-cp-plugin",
);

/** @param passwd a file to create. @returns the content by tag */
export async function veleroImages(passwd: string): Promise<Readonly<Record<string, ImageContent>>> {
  await writeFile(passwd, "root:x:0:0::/root:/bin/sh\ncnb:x:1002:1000::/tmp:/bin/sh\n");
  return {
    [veleroImage]: {
      programs: { "/velero": addOnProgram("velero"), "/velero-restore-helper": addOnProgram("velero-restore-helper") },
      files: { "/etc/passwd": passwd },
      instructions: ["ENV AWS_EC2_METADATA_DISABLED=true", "USER cnb"],
    },
    [pluginImage]: {
      programs: {
        "/plugin": addOnProgram("velero-plugin-for-aws"),
        "/bin/cp-plugin": addOnProgram("velero-cp-plugin"),
      },
      instructions: ['ENTRYPOINT ["cp-plugin", "/plugin", "/target/velero-plugin-for-aws"]', "USER 65532:65532"],
    },
  };
}
