# All kinds are cluster-scoped, and no default role but cluster-admin has them: a repository holds the data of all namespaces.
apiVersion: v1
kind: List
items:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: backuprepositories.backup.steersman.io}
  spec:
    group: backup.steersman.io
    scope: Cluster
    names: {kind: BackupRepository, plural: backuprepositories, singular: backuprepository}
    versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
      - {name: ID, type: string, jsonPath: .status.id}
      - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: A repository of restic. The first backup creates it.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [secretName]
              x-kubernetes-validations:
              - rule: "(has(self.directory) ? 1 : 0) + (has(self.sftp) ? 1 : 0) + (has(self.s3) ? 1 : 0) == 1"
                message: set exactly one of directory, sftp and s3
              properties:
                secretName:
                  description: Secret in kube-system with the key password; for SFTP also ssh-privatekey and known_hosts, for S3 access-key-id, secret-access-key and optionally proxy-url.
                  type: string
                  minLength: 1
                directory: {description: An existing directory that is the same on all nodes., type: string, pattern: "^/."}
                sftp:
                  type: object
                  required: [host, user, path]
                  properties:
                    host: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9.:-]*$"}
                    port: {type: integer, minimum: 1, maximum: 65535}
                    user: {type: string, pattern: "^[A-Za-z0-9_][A-Za-z0-9_.-]*$"}
                    path: {type: string, minLength: 1}
                s3:
                  type: object
                  required: [url]
                  properties:
                    url: {description: "The server, the bucket and an optional prefix: https://HOST/BUCKET/PREFIX.", type: string, pattern: "^https?://[^/@]+/."}
            status:
              type: object
              properties:
                id: {description: ID of the repository at the first backup. Any other repository is refused., type: string}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: backups.backup.steersman.io}
  spec:
    group: backup.steersman.io
    scope: Cluster
    names: {kind: Backup, plural: backups, singular: backup}
    versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns: &columns
      - {name: Status, type: string, jsonPath: .status.phase}
      - {name: Claims, type: string, jsonPath: .status.progress}
      - {name: Size, type: string, jsonPath: .status.size}
      - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      - {name: Message, type: string, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          description: One backup of objects and the data of their claims. Deleting the object leaves the data in the repository.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              required: [repository]
              x-kubernetes-validations:
              - {rule: self == oldSelf, message: the spec cannot change; create another Backup}
              properties:
                repository: &repository {description: Name of the BackupRepository., type: string, minLength: 1}
                namespaces: &namespaces
                  description: The namespaces that are saved; by default all.
                  type: array
                  items: {type: string, minLength: 1}
                timeoutSeconds: &timeout
                  description: Time for a command in a pod, and for a step until restic runs. Copying has no limit.
                  type: integer
                  minimum: 1
                  default: 600
                verify: &verify
                  description: Restore the claims into scratch volumes, run a command on those of each pod, and delete them.
                  type: object
                  required: [image, command]
                  properties:
                    image: {type: string, minLength: 1}
                    command: {description: "It finds the volumes at /volumes/NAMESPACE/CLAIM, and their paths in $VOLUMES.", type: array, minItems: 1, items: {type: string}}
                    claims: {description: "The claims to check, as NAME or NAMESPACE/NAME; by default all.", type: array, items: {type: string, minLength: 1}}
                    runAsUser: {description: By default the user of the image., type: integer, minimum: 0}
                    timeoutSeconds: {description: Time for each run of the command., type: integer, minimum: 1, default: 3600}
            status: &status
              type: object
              properties:
                phase: {type: string}
                message: {type: string}
                progress: {description: Claims that are done and all claims., type: string}
                size: {description: Size of the files of the claims that are done., type: string}
                step: {description: The current step of a restore., type: string}
                objects:
                  type: object
                  properties:
                    snapshot: {description: ID of the snapshot of restic., type: string}
                    saved: {type: integer}
                    restored: {type: integer}
                    skipped: {type: integer}
                    failed: {type: integer}
                    notRestored:
                      description: The first 100 objects that failed, and the first 100 that were skipped.
                      type: array
                      items: &omission
                        type: object
                        properties:
                          object: {type: string}
                          phase: {type: string}
                          message: {type: string}
                    notSaved: {description: The kinds that the backup could not list., type: array, items: *omission}
                    warnings: {description: The first 100 objects whose owners are not part of the restore., type: array, items: {type: string}}
                stepStartTime: {type: string}
                completionTime: {type: string}
                conditions:
                  type: array
                  items:
                    type: object
                    properties:
                      type: {type: string}
                      status: {type: string}
                claims:
                  type: array
                  items:
                    type: object
                    properties:
                      namespace: {type: string}
                      name: {type: string}
                      group: {description: Claims that share a pod have the same number., type: integer}
                      phase: {type: string}
                      message: {type: string}
                      size: {type: string}
                      storageClassName: {type: string}
                      accessModes: {type: array, items: {type: string}}
                      labels: {type: object, additionalProperties: {type: string}}
                      snapshot: {description: ID of the snapshot of restic., type: string}
                      volumeMode: {type: string}
                      node: {description: "In a backup, the node of its pod; in a restore, the preferred node.", type: string}
                      method: {description: "Snapshot, or Live if the files were read while pods could change them.", type: string}
                      bytes: {description: Size of its files., type: integer}
                      target: {description: Name of the restored claim., type: string}
                      listing: {description: ID of the snapshot of restic that describes its files., type: string}
                      requiredBytes: {description: Size of a new local volume that holds its files., type: integer}
                      attempt: {description: Number of earlier attempts to fill a volume., type: integer}
                      volumeName: {description: The filled volume., type: string}
                      undoOf: {description: UID of the deleted claim whose data it gets., type: string}
                      replacedUid: {description: UID of the claim that a restore in place deletes., type: string}
                      hadPods: {description: A restore in place waits until a pod of the claim is ready., type: boolean}
                retryTime: {description: Time of the next attempt to delete the data of an expired backup., type: string}
                verification:
                  description: The result of spec.verify.
                  type: object
                  properties:
                    phase: {description: "Running, Completed or Failed.", type: string}
                    message: {type: string}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: restores.backup.steersman.io}
  spec:
    group: backup.steersman.io
    scope: Cluster
    names: {kind: Restore, plural: restores, singular: restore}
    versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns: *columns
      schema:
        openAPIV3Schema:
          description: Creates the objects of a backup, and claims with its data. Only inPlace changes existing objects.
          type: object
          required: [spec]
          properties:
            spec:
              type: object
              x-kubernetes-validations:
              - {rule: self == oldSelf, message: the spec cannot change; create another Restore}
              - rule: has(self.__namespace__) || !(has(self.claims) || has(self.targetNamespace))
                message: claims and targetNamespace need a namespace
              - rule: "has(self.claims) && self.claims.exists(c, has(c.undoOf)) ? has(self.inPlace) && self.inPlace && !has(self.backup) && self.claims.all(c, has(c.undoOf)) : has(self.repository) && has(self.backup)"
                message: set repository and backup; or inPlace, and undoOf for every claim
              - rule: "!(has(self.inPlace) && self.inPlace) || has(self.claims) && size(self.claims) > 0 && !has(self.targetNamespace) && !has(self.verify) && self.claims.all(c, !has(c.target) || c.target == c.name)"
                message: inPlace needs claims, and takes no new names and no verify
              properties:
                repository: *repository
                backup: {description: Name of the backup in the repository. Its object need not exist., type: string, minLength: 1}
                namespace: {description: The namespace to restore; by default all, with the cluster-scoped objects., type: string, minLength: 1}
                claims:
                  description: Restore only these claims, and no other objects.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string, minLength: 1}
                      target: {description: Name of the new claim; by default the same., type: string, minLength: 1}
                      undoOf: {description: UID of a deleted claim. Its kept data is taken instead of a backup., type: string, minLength: 1}
                      storageClassName: {description: Class of this claim., type: string}
                targetNamespace: {description: New name of the namespace; by default the same., type: string, maxLength: 63, pattern: "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"}
                storageClassName: {description: Class of the new claims; by default the same., type: string, minLength: 1}
                nodeSelector: {description: Labels of the nodes for the new volumes., type: object, additionalProperties: {type: string}}
                timeoutSeconds: *timeout
                sizes:
                  description: Larger sizes for the volumes of claims, by NAME or NAMESPACE/NAME. The claims keep their requests.
                  type: object
                  additionalProperties: {type: string, pattern: "^[0-9]{1,15}([.][0-9]{1,3})?([kMGT]|[KMGT]i)?$"}
                inPlace: {description: "Replace the data of existing claims, and restart their pods. The replaced data is kept for steer undo.", type: boolean}
                verify: *verify
            status: *status
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: backupschedules.backup.steersman.io}
  spec:
    group: backup.steersman.io
    scope: Cluster
    names: {kind: BackupSchedule, plural: backupschedules, singular: backupschedule}
    versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
      - {name: Schedule, type: string, jsonPath: .spec.schedule}
      - {name: Keep, type: integer, jsonPath: .spec.keep}
      - {name: Last-Success, type: date, jsonPath: .status.lastSuccessfulTime}
      - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      - {name: Message, type: string, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          description: Creates Backups at set times, and deletes old ones with their data.
          type: object
          required: [spec]
          x-kubernetes-validations:
          - {rule: size(self.metadata.name) <= 63, message: "the name is the value of a label, so it has at most 63 characters"}
          properties:
            spec:
              type: object
              required: [schedule, repository]
              properties:
                schedule: {description: The times as in a CronJob., type: string}
                timeZone: {description: Time zone of the schedule; by default UTC., type: string}
                suspend: {description: Neither start nor delete backups., type: boolean}
                keep: {description: Number of completed backups to keep; by default all., type: integer, minimum: 1}
                repository: *repository
                namespaces: *namespaces
                timeoutSeconds: *timeout
                verify: *verify
            status:
              type: object
              properties:
                lastScheduleTime: {type: string}
                lastSuccessfulTime: {type: string}
                message: {type: string}
                lastVerifiedTime: {description: End of the last backup that passed spec.verify., type: string}
