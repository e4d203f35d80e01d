/** Rows of `lockstep group ...`, `consumer-group ...`, `acl ...` and `schema ...`. */
import { subjectStates } from '../../core/vocabulary/link-states.ts'
import type { CommandRow } from '../command-row.ts'
import { ACCEPT, DRY_RUN, FORCE, link } from './options.ts'

export const GROUP_COMMANDS: readonly CommandRow[] = [
  {
    path: 'group list',
    text: 'list the group offsets that a link syncs, with their status',
    options: [link('the link')],
    examples: ['group list --link west'],
    load: async () => (await import('../commands/group/list.ts')).listGroups,
  },
  {
    path: 'group adopt',
    text: 'let a link overwrite offsets of a group that it did not write (state CONFLICT)',
    argument: '<group>',
    completes: ['groups'],
    options: [link('the link'), FORCE],
    load: async () => (await import('../commands/group/adopt.ts')).adoptGroup,
  },
  {
    path: 'group move',
    text: 'wait until a group has stopped at the source, sync its last offsets and exclude it from the sync',
    argument: '<group>',
    completes: ['groups'],
    options: [link('the link'), { flags: '--timeout <time>', text: 'how long to wait (default: 2m)' }, ACCEPT],
    examples: ['group move billing --link west'],
    load: async () => (await import('../commands/group/move.ts')).moveGroup,
  },
  {
    path: 'consumer-group list',
    text: 'list the consumer groups of this cluster',
    load: async () => (await import('../commands/consumer-group/list.ts')).listConsumerGroups,
  },
  {
    path: 'consumer-group lag',
    text: 'show the lag of a consumer group for each partition',
    argument: '<group>',
    completes: ['groups'],
    load: async () => (await import('../commands/consumer-group/lag.ts')).showGroupLag,
  },
  {
    path: 'acl list',
    text: 'list the ACLs that a link has synced, and the changes that it withholds',
    options: [link('the link'), { flags: '--withheld', text: 'list only the changes that the link withholds' }],
    load: async () => (await import('../commands/acl/list.ts')).listAcls,
  },
  {
    path: 'acl restore',
    text: 'show the ACLs that a link has deleted, and restore the selected ones',
    options: [
      link('the link'),
      { flags: '--principal <principal>', text: 'restore the ACLs of this principal, such as User:app' },
      { flags: '--since <time>', text: 'restore the ACLs that were deleted within this time, such as 2h' },
      { flags: '--all', text: 'restore every deleted ACL, including those of revoked users' },
      DRY_RUN,
      FORCE,
    ],
    examples: ['acl restore --link west', 'acl restore --link west --since 2h'],
    load: async () => (await import('../commands/acl/restore.ts')).restoreAcls,
  },
  {
    path: 'schema list',
    text: 'list the subjects that a link syncs, with their status',
    options: [
      link('the link'),
      {
        flags: '--state <state>',
        text: 'list only the subjects in this state',
        completes: subjectStates,
      },
    ],
    examples: ['schema list --link west --state FAILED'],
    load: async () => (await import('../commands/schema/list.ts')).listSubjects,
  },
]
