apiVersion: v2
name: guestbook
description: A web tier and a persistent Redis database
version: 0.1.0
