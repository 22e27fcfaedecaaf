using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>Compares the events and snapshots of a <see cref="CopyRun"/>'s target with its source's, and reports a difference.</summary>
internal sealed class CopyVerifier(CopySide from, CopySide to, PayloadVerifier payloads)
{
    public bool IsCopy(SelectedSnapshot source, SelectedSnapshot? target) =>
        target?.Metadata.SequenceNr == source.Metadata.SequenceNr && payloads.Compare(source.Snapshot, target.Snapshot) is null;

    /// <summary>Compares two pages of events. Returns the number of changed timestamps, and throws for any other difference.</summary>
    public int Compare(string id, List<CopiedEvent> expected, List<CopiedEvent> actual)
    {
        foreach (var ((source, tags), (target, storedTags)) in expected.Zip(actual))
        {
            if (source.SequenceNr != target.SequenceNr)
                throw OnlyOneHas(id, Math.Min(source.SequenceNr, target.SequenceNr), isInSource: source.SequenceNr < target.SequenceNr);
            var part = !PayloadVerifier.IsSameManifest(source.Manifest ?? "", target.Manifest ?? "") ? "the manifest"
                : to.ReadsTags && !tags.SequenceEqual(storedTags) ? "a tag"
                : payloads.Compare(source.Payload, target.Payload);
            if (part is not null) throw Differs(id, $"{part} of event {source.SequenceNr} is not the same");
        }

        if ((expected.Skip(actual.Count).FirstOrDefault() ?? actual.Skip(expected.Count).FirstOrDefault()) is { } unmatched)
            throw OnlyOneHas(id, unmatched.Event.SequenceNr, isInSource: expected.Count > actual.Count);
        return expected.Zip(actual)
            .Count(pair => pair.First.Event.Timestamp != 0 && pair.First.Event.Timestamp != pair.Second.Event.Timestamp);
    }

    public InvalidDataException Differs(string id, string how) => new(
        $"'{id}' differs between {from.Name} and {to.Name}: {how}. "
        + "Stop the actors that write to either one, and copy again. "
        + "Use an empty target if it has events of its own, or a copy with another Skip. "
        + "If the target was copied from objects, set CopiesObjects, and check that the target stores all their fields.");

    private InvalidDataException OnlyOneHas(string id, long sequenceNr, bool isInSource) =>
        Differs(id, $"only the {(isInSource ? "source" : "target")} has event {sequenceNr}");
}
