using System.Collections.Concurrent;

namespace ActorQuorum.GenericHost;

/// <summary>The options, by type and name, that keep their last valid values because the current settings are invalid.</summary>
internal sealed class RefusedOptions : ConcurrentDictionary<(Type Type, string Name), string>;
