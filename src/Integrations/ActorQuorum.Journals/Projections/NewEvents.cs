namespace ActorQuorum.Journals.Projections;

/// <summary>The events with one tag that an import would add to a persistence ID.</summary>
/// <param name="Id">The persistence ID.</param>
/// <param name="Tag">The tag, or null for all events of the ID.</param>
/// <param name="Signature">The signature of all events that the ID would get, whatever their tags.</param>
internal readonly record struct NewEvents(string Id, string? Tag, HistorySignature? Signature = null);
