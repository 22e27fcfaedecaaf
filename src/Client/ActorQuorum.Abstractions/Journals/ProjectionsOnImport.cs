namespace ActorQuorum;

/// <summary>
/// The effect of an import on the projections that have already read the journal. The journal cannot know whether their read models
/// contain the imported events, for example under another persistence ID.
/// </summary>
public enum ProjectionsOnImport
{
    /// <summary>The import fails before it stores anything.</summary>
    Reject,

    /// <summary>The projections stop until an operator rebuilds or continues them.</summary>
    Stop,

    /// <summary>The events are new to the read models, so the projections receive them.</summary>
    Deliver,
}
