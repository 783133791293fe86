# What the OpenAPI description says beside what kv.proto does: the plain HTTP routes,
# which are no protobuf. `make generate` makes openapi.yaml of both.
openapi: 3.1.0
info:
  title: ringkv
  version: v1
  description: |
    Keys and values of a ringkv cluster. Any node serves any key.

    /v1/... is for curl: keys are in the path, values are plain bodies, versions are
    ETags. /kv.v1.KV/... is the same service as gRPC and Connect.

    A cluster with users wants to know who calls: name and password, or a token.
security: [{}, {password: []}, {token: []}]
tags:
  - name: plain
    description: Plain HTTP.
  - name: kv.v1.KV
    description: Connect, JSON over HTTP; the same paths serve gRPC.
paths:
  /v1/keys/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: The key, percent-encoded where it must be; slashes may stay.
        schema: {type: string}
      - &database {name: db, in: query, schema: {type: integer, minimum: 0, maximum: 15, default: 0}, description: "The database."}
    get: &getKey
      tags: [plain]
      operationId: getKey
      description: Returns the value.
      parameters:
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Lets any replica answer, possibly from an earlier state."}
        - {name: If-Match, in: header, schema: {type: string}, description: "Versions, one of which the key must have, or * for any."}
        - {name: If-None-Match, in: header, schema: {type: string}, description: "Versions that the caller has, or * for any."}
      responses:
        "200":
          description: The value.
          headers:
            ETag: {schema: {type: string}, description: The version.}
            Ringkv-Expires: {schema: {type: string, format: date-time}, description: "When the key ceases to exist; missing: never."}
          content: {application/octet-stream: {}}
        "304": {description: The caller has this version.}
        default: {$ref: "#/components/responses/failure"}
    put: &putKey
      tags: [plain]
      operationId: putKey
      description: Sets the value to the body.
      parameters:
        - {name: ttl, in: query, schema: {type: string}, description: "How long the key lives: seconds, a duration such as 1h30m, or keep.", examples: {minute: {value: 60s}}}
        - {name: If-Match, in: header, schema: {type: string}, description: "Versions, one of which the key must have, or * for any."}
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: The key must not be there.}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Executes the write once, however often it is sent: the answer is remembered.", example: '"8e03978e-40d5"'}
      requestBody: {required: true, content: {application/octet-stream: {}}}
      responses:
        "200": &written
          description: The key has a new value.
          headers: {ETag: {schema: {type: string}, description: The new version.}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: {type: string, format: uint64}
                  etag: {type: string, description: "The version as If-Match takes it."}
        "201":
          <<: *written
          description: The key is new.
        default: {$ref: "#/components/responses/failure"}
    delete: &deleteKey
      tags: [plain]
      operationId: deleteKey
      description: Removes the key.
      parameters:
        - {name: If-Match, in: header, schema: {type: string}, description: "Versions, one of which the key must have, or * for any."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Executes the write once, however often it is sent: the answer is remembered.", example: '"8e03978e-40d5"'}
      responses:
        "200":
          description: It is not there any more.
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.DeleteResponse"}}}
        default: {$ref: "#/components/responses/failure"}
    post: &addToKey
      tags: [plain]
      operationId: addToKey
      description: "Adds to a decimal integer, or with ttl says how long a key of any type lives."
      parameters:
        - {name: add, in: query, schema: {type: integer, format: int64}}
        - {name: ttl, in: query, schema: {type: string}, description: "How long the key lives from now on: seconds, a duration such as 1h30m, or never, for ever. What it holds stays."}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Executes the write once, however often it is sent: the answer is remembered.", example: '"8e03978e-40d5"'}
      responses:
        "200":
          description: The sum.
          headers: {ETag: {schema: {type: string}, description: The new version.}}
          content:
            application/json:
              schema:
                type: object
                properties:
                  value: {type: string, format: int64}
                  version: {type: string, format: uint64}
                  etag: {type: string, description: "The version as If-Match takes it."}
        "204": {description: The key lives so long.}
        default: {$ref: "#/components/responses/failure"}
  /v1/elements/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: The key, percent-encoded where it must be; slashes may stay.
        schema: {type: string}
      - *database
    get: &getElements
      tags: [plain]
      operationId: getElements
      description: Returns what a hash, a list, a set or a sorted set has, up to 1,000 elements and about 1 MiB at a time.
      parameters:
        - {name: name, in: query, schema: {type: array, items: {type: string}}, description: Only these fields or members.}
        - {name: start, in: query, schema: {type: integer}, description: "Of a list or a sorted set: begins with this element, from 0; a negative number counts from the end."}
        - {name: limit, in: query, schema: {type: integer}, description: "The most elements to send; 0: a page."}
        - {name: page, in: query, schema: {type: string}, description: Goes on where the page of an answer says.}
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Lets any replica answer, possibly from an earlier state."}
      responses:
        "200":
          description: The elements.
          headers: {ETag: {schema: {type: string}, description: The version.}}
          content: {application/json: {schema: {$ref: "#/components/schemas/collection"}}}
        default: {$ref: "#/components/responses/failure"}
    put: &replaceElements
      tags: [plain]
      operationId: replaceElements
      description: Makes the key hold these elements and nothing else.
      parameters:
        - {name: ttl, in: query, schema: {type: string}, description: "How long the key lives: seconds, or a duration such as 1h30m."}
        - {name: If-Match, in: header, schema: {type: string}, description: The version that the key must have.}
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: The key must not be there.}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Executes the write once, however often it is sent: the answer is remembered.", example: '"8e03978e-40d5"'}
      requestBody: &elements {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/collection"}}}}
      responses: &changed
        "200":
          description: The change is made.
          headers: {ETag: {schema: {type: string}, description: The new version.}}
          content: {application/json: {schema: {$ref: "#/components/schemas/changedElements"}}}
        default: {$ref: "#/components/responses/failure"}
    post: &addElements
      tags: [plain]
      operationId: addElements
      description: Adds these elements, or with name and either add or score adds to one of them.
      parameters:
        - {name: before, in: query, schema: {type: integer}, description: "Of a list: puts them before this element, from 0; a negative number counts from the end."}
        - {name: at, in: query, schema: {type: integer}, description: "Of a list: puts them in the place of those from this one on."}
        - {name: name, in: query, schema: {type: string}, description: "The field or member to add to; there is no body then."}
        - {name: add, in: query, schema: {type: integer, format: int64}, description: What to add to an integer in a hash.}
        - {name: score, in: query, schema: {type: number}, description: What to add to the score of a member of a sorted set.}
        - {name: ttl, in: query, schema: {type: string}, description: "How long the key lives: seconds, or a duration such as 1h30m."}
        - {name: If-Match, in: header, schema: {type: string}, description: The version that the key must have.}
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: The key must not be there.}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Executes the write once, however often it is sent: the answer is remembered.", example: '"8e03978e-40d5"'}
      requestBody: {content: {application/json: {schema: {$ref: "#/components/schemas/collection"}}}}
      responses: *changed
    delete: &deleteElements
      tags: [plain]
      operationId: deleteElements
      description: Takes elements out, by name or by place. A key without elements is gone.
      parameters:
        - {name: name, in: query, schema: {type: array, items: {type: string}}, description: These fields or members.}
        - {name: start, in: query, schema: {type: integer}, description: "Of a list or a sorted set: from this element on, from 0; a negative number counts from the end."}
        - {name: count, in: query, schema: {type: integer}, description: "How many from there; missing: one."}
        - {name: return, in: query, schema: {type: boolean}, description: Returns them.}
        - {name: If-Match, in: header, schema: {type: string}, description: The version that the key must have.}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Executes the write once, however often it is sent: the answer is remembered.", example: '"8e03978e-40d5"'}
      responses: *changed
  /v1/keys/:
    parameters: &odd
      - &oddKey {name: key, in: query, required: true, schema: {type: string}, description: "A key that is empty, . or .., which a path cannot have."}
      - *database
    get: {<<: *getKey, operationId: getOddKey}
    put: {<<: *putKey, operationId: putOddKey}
    delete: {<<: *deleteKey, operationId: deleteOddKey}
    post: {<<: *addToKey, operationId: addToOddKey}
  /v1/elements/:
    parameters: *odd
    get: {<<: *getElements, operationId: getOddElements}
    put: {<<: *replaceElements, operationId: replaceOddElements}
    post: {<<: *addElements, operationId: addOddElements}
    delete: {<<: *deleteElements, operationId: deleteOddElements}
  /v1/keys:
    get: &listKeys
      tags: [plain]
      operationId: listKeys
      description: Streams keys, one JSON object a line.
      parameters:
        - *database
        - {name: prefix, in: query, schema: {type: string}, description: Only keys that begin with this.}
        - {name: values, in: query, schema: {type: boolean}, description: With their values.}
        - {name: limit, in: query, schema: {type: integer}, description: "The most keys to send; 0: all."}
        - {name: page, in: query, schema: {type: string}, description: Goes on where the page of a last line says.}
        - {name: consistency, in: query, schema: {enum: [any]}, description: "Lets any replica answer, possibly from an earlier state."}
      responses:
        "200":
          description: The keys.
          content:
            application/x-ndjson:
              schema:
                type: object
                properties:
                  key: {type: string}
                  keyBase64: {type: string, description: "The key, if it is not valid UTF-8."}
                  value: {type: string}
                  valueBase64: {type: string, description: "The value, if it is not valid UTF-8."}
                  type: {enum: [hash, list, set, sorted_set, stream], description: "What the key holds; missing: a string."}
                  elements: {type: array, items: {$ref: "#/components/schemas/element"}, description: "In place of a value, if it is no string."}
                  continued: {type: boolean, description: These are more elements of the key of the line before.}
                  stream: {$ref: "#/components/schemas/stream"}
                  version: {type: integer}
                  etag: {type: string, description: "The version as If-Match takes it."}
                  expires: {type: string, format: date-time}
                  page: {type: string, description: "Alone in the last line, if there is more."}
        default: {$ref: "#/components/responses/failure"}
  /v1/watch:
    get:
      tags: [plain]
      operationId: watchKeys
      description: Streams changes, one JSON object a line; a line with nothing but resume is a heartbeat.
      parameters:
        - *database
        - {name: key, in: query, schema: {type: string}, description: Only this key.}
        - {name: prefix, in: query, schema: {type: string}, description: "All keys that begin with this; empty: all keys."}
        - {name: after, in: query, schema: {type: integer}, description: Begins after the change that gave the key this version.}
        - {name: resume, in: query, schema: {type: string}, description: Goes on after the line that had this.}
      responses:
        "200":
          description: The changes.
          content:
            application/x-ndjson:
              schema:
                type: object
                properties:
                  kind: {enum: [put, delete, expire, clear]}
                  key: {type: string}
                  keyBase64: {type: string, description: "The key, if it is not valid UTF-8."}
                  value: {type: string}
                  valueBase64: {type: string, description: "The value, if it is not valid UTF-8."}
                  type: {enum: [hash, list, set, sorted_set, stream], description: "What the key holds; missing: a string."}
                  elements: {type: array, items: {$ref: "#/components/schemas/element"}, description: "In place of a value, if it is no string."}
                  valueOmitted: {type: boolean, description: "The value was too long to be kept, or there are many elements, or they have changed again. Get it."}
                  version: {type: integer}
                  etag: {type: string, description: "The version as If-Match takes it."}
                  partition: {type: integer}
                  revision: {type: integer}
                  expires: {type: string, format: date-time}
                  resume: {type: string}
        default: {$ref: "#/components/responses/failure"}
  /v1/past/{time}/keys/{key}:
    parameters:
      - &time {name: time, in: path, required: true, schema: {type: string, format: date-time}, description: "The moment, as the backups of the cluster have it."}
      - &key {name: key, in: path, required: true, schema: {type: string}, description: "The key, percent-encoded where it must be; slashes may stay."}
      - *database
    get: {<<: *getKey, operationId: getPastKey, description: Returns the value that the key had at an earlier moment.}
  /v1/past/{time}/elements/{key}:
    parameters: [*time, *key, *database]
    get: {<<: *getElements, operationId: getPastElements, description: "Returns the elements that the key had at an earlier moment, a page at a time."}
  /v1/past/{time}/keys/:
    parameters: [*time, *oddKey, *database]
    get: {<<: *getKey, operationId: getOddPastKey, description: Returns the value that the key had at an earlier moment.}
  /v1/past/{time}/elements/:
    parameters: [*time, *oddKey, *database]
    get: {<<: *getElements, operationId: getOddPastElements, description: "Returns the elements that the key had at an earlier moment, a page at a time."}
  /v1/past/{time}/keys:
    parameters: [*time]
    get: {<<: *listKeys, operationId: listPastKeys, description: "Streams the keys of an earlier moment, one JSON object a line."}
  /v1/functions:
    get: &listFunctions
      tags: [plain]
      operationId: listFunctions
      description: Returns the function libraries.
      responses:
        "200":
          description: The libraries.
          content:
            application/json:
              schema:
                type: object
                properties:
                  libraries:
                    type: array
                    items: {type: object, properties: {library: {type: string}, code: {type: string}, codeBase64: {type: string}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/past/{time}/functions:
    parameters: [*time]
    get: {<<: *listFunctions, operationId: listPastFunctions, description: Returns the function libraries of an earlier moment.}
  /v1/restore:
    post:
      tags: [plain]
      operationId: restoreKeys
      description: "Writes up to 1000 different keys, in any order and not atomically. After an error some of them may be written."
      parameters:
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: "Makes a repeated request add no element twice."}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                keys: {type: array, items: {$ref: "#/components/schemas/restoredKey"}}
      responses:
        "204": {description: All keys are written.}
        default: {$ref: "#/components/responses/failure"}
  /v1/size:
    get:
      tags: [plain]
      operationId: size
      description: Returns the number of keys in a database.
      parameters: [*database]
      responses:
        "200":
          description: The number.
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.SizeResponse"}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/cluster:
    get:
      tags: [plain]
      operationId: cluster
      description: Returns who is in the cluster and who leads each partition.
      responses:
        "200":
          description: The cluster.
          content: {application/json: {schema: {$ref: "#/components/schemas/kv.v1.ClusterResponse"}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/users:
    get:
      tags: [plain]
      operationId: listUsers
      description: Returns who may use the cluster, without passwords. It needs the right to ACL LIST.
      responses:
        "200":
          description: The users.
          content:
            application/json:
              schema:
                type: object
                properties:
                  revision: {type: integer, description: How often they have been changed.}
                  mode: {enum: [Open, Optional, Required], description: "Whether clients need a login."}
                  users:
                    type: array
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        owner: {type: string, description: "Who declares the user, such as a KVUser. Change it there."}
                        enabled: {type: boolean}
                        passwords: {type: integer, description: How many there are.}
                        rules: {type: string, description: As ACL LIST shows them.}
        default: {$ref: "#/components/responses/failure"}
  /v1/users/{name}:
    parameters:
      - {name: name, in: path, required: true, schema: {type: string}}
    post:
      tags: [plain]
      operationId: changeUser
      description: |
        Adds a user, or changes one. The answer comes when all nodes go by it. It needs the right to ACL SETUSER. The first
        password of the user default closes an open cluster: from then on everybody has to log in.
      parameters:
        - {name: If-None-Match, in: header, schema: {const: "*"}, description: The user must not be there.}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                rules:
                  type: array
                  items: {type: string}
                  description: "Those of ACL SETUSER, added to the ones that there are. A new user is on, and may do nothing without them."
                  example: ["~cart:*", "+@read"]
                newPassword: {type: boolean, description: "Adds a random password, beside those that there are."}
      responses:
        "200": &changedUser
          description: The user is changed.
          content:
            application/json:
              schema:
                type: object
                properties:
                  name: {type: string}
                  password: {type: string, description: "The new one, if it was asked for. It is never shown again."}
        "201": {<<: *changedUser, description: The user is new.}
        default: {$ref: "#/components/responses/failure"}
    delete:
      tags: [plain]
      operationId: deleteUser
      description: Deletes a user, and ends his connections. It needs the right to ACL DELUSER.
      responses:
        "200":
          description: There is no such user any more.
          content: {application/json: {schema: {type: object, properties: {deleted: {type: boolean, description: Whether there was one.}}}}}
        default: {$ref: "#/components/responses/failure"}
  /v1/backups:
    get:
      tags: [plain]
      operationId: listBackups
      description: Returns which backups there are, and up to when the cluster can be restored. It needs the right to LASTSAVE.
      responses:
        "200":
          description: The backups. All times are Unix milliseconds.
          content:
            application/json:
              schema:
                type: object
                properties:
                  settings: {type: object, description: "Where backups go, and when they are made."}
                  looked: {type: integer, description: When the place was last read.}
                  backups:
                    type: array
                    description: The newest first.
                    items:
                      type: object
                      properties:
                        name: {type: string}
                        clusterID: {type: string}
                        taken: {type: integer, description: The moment that it is of.}
                        keys: {type: integer}
                        bytes: {type: integer, description: Of keys and values.}
                        stored: {type: integer, description: Bytes that it takes in its place.}
                        partitions: {type: integer}
                        version: {type: string, description: Of the node that made it.}
                        incomplete: {type: boolean, description: "It was begun and not finished, and cannot be restored."}
                        verified: {type: integer, description: "When it was last read back whole; missing: never."}
                        damage: {type: string, description: What was wrong then.}
                        restorableTo: {type: integer, description: Up to when the writes after it can be restored.}
                        identity: {type: object, description: The name of the cluster that made the backup.}
                  running: {$ref: "#/components/schemas/backupProgress"}
                  next: {type: integer, description: When the next one is made.}
                  problem: {type: object, properties: {reason: {type: string}, message: {type: string}}, description: What keeps backups from being made.}
                  archivedTo: {type: integer, description: The moment up to which every write is in the place.}
                  others: {type: array, items: {type: object}, description: The other clusters that have backups in the location.}
        default: {$ref: "#/components/responses/failure"}
    post:
      tags: [plain]
      operationId: startBackup
      description: Begins to make a backup. It needs the right to BGSAVE.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                name: {type: string, description: "Up to 63 letters, digits, dashes, underscores and dots; missing: the time."}
      responses:
        "202":
          description: It has begun. The list of backups tells when it is there.
          content: {application/json: {schema: {$ref: "#/components/schemas/backupProgress"}}}
        default: {$ref: "#/components/responses/failure"}
components:
  schemas:
    restoredKey:
      type: object
      properties:
        db: {type: integer, minimum: 0, maximum: 15}
        keyBase64: {type: string}
        type: {enum: [hash, list, set, sorted_set], description: "Missing for a string."}
        valueBase64: {type: string}
        elements: {type: array, items: {$ref: "#/components/schemas/element"}}
        continued: {type: boolean, description: Adds the elements instead of replacing the key.}
        expires: {type: string, format: date-time}
    stream:
      type: object
      description: >-
        The state of a stream, in its first line; continued lines list the pending entries of its groups. Missing if the user may not
        run XINFO STREAM and XPENDING.
      properties:
        lastId: {type: string}
        maxDeletedId: {type: string}
        entriesAdded: {type: integer}
        groups: {type: array, items: {$ref: "#/components/schemas/consumerGroup"}}
    consumerGroup:
      type: object
      properties:
        name: {type: string}
        nameBase64: {type: string}
        lastDeliveredId: {type: string}
        entriesRead: {type: integer, description: Missing if it is unknown.}
        consumers:
          type: array
          items: {type: object, properties: {name: {type: string}, nameBase64: {type: string}, seen: {type: string, format: date-time}}}
        pending:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              consumer: {type: string}
              consumerBase64: {type: string}
              delivered: {type: string, format: date-time}
              deliveries: {type: integer}
    backupProgress:
      type: object
      description: A backup that is being made or read back.
      properties:
        name: {type: string}
        verifying: {type: boolean, description: It is being read back.}
        started: {type: integer}
        done: {type: integer, description: Bytes of keys and values.}
        total: {type: integer, description: "0: not known yet."}
    element:
      type: object
      properties:
        name: {type: string, description: "The field of a hash, or the member of a set or a sorted set."}
        nameBase64: {type: string, description: "The name, if it is not valid UTF-8."}
        value: {type: string, description: "What the field holds, or the element of a list."}
        valueBase64: {type: string, description: "The value, if it is not valid UTF-8."}
        score: {type: [number, string], description: "Of a member of a sorted set: a number, inf or -inf."}
        expires: {type: string, format: date-time, description: "When the field of a hash ceases to exist; missing: never."}
        fields: {type: array, items: {$ref: "#/components/schemas/element"}, description: "Of an entry of a stream, each with a name and a value."}
    collection:
      type: object
      required: [type, elements]
      properties:
        key: {type: string}
        keyBase64: {type: string, description: "The key, if it is not valid UTF-8."}
        type: {enum: [hash, list, set, sorted_set, stream], description: "Streams can only be read and deleted here."}
        elements: {type: array, items: {$ref: "#/components/schemas/element"}}
        length: {type: integer, description: How many elements the key has.}
        version: {type: integer}
        etag: {type: string, description: "The version as If-Match takes it."}
        expires: {type: string, format: date-time}
        page: {type: string, description: "Goes on after these elements; missing: they were the last."}
    changedElements:
      type: object
      properties:
        added: {type: integer, description: How many elements are new.}
        deleted: {type: integer, description: "How many were there, and are gone."}
        element: {$ref: "#/components/schemas/element"}
        elements: {type: array, items: {$ref: "#/components/schemas/element"}}
        length: {type: integer, description: How many elements the key has now.}
        version: {type: string, format: uint64}
        etag: {type: string, description: "The version as If-Match takes it."}
  securitySchemes:
    password: {type: http, scheme: basic}
    token: {type: http, scheme: bearer}
  responses:
    failure:
      description: >-
        400: the message says what is wrong. 401: log in, or the login is wrong. 403: the user may not do this. 404: no such key. 409: a write may have been executed or not; without an
        idempotency key look before sending it again. 412: the condition is not met. 422: the sum does not fit, or the
        idempotency key has been used for another write. 503: certainly not executed; send it again. 507: memory or a
        volume is full.
      content:
        application/json:
          schema:
            type: object
            properties:
              code: {type: string}
              reason: {type: string}
              message: {type: string}
              currentVersion: {type: integer, description: "When a condition is not met; 0: no such key."}
              etag: {type: string, description: "That version as If-Match takes it."}
