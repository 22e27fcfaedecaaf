namespace ActorQuorum.Configuration.Hocon;

/// <summary>The syntax of a simple value. Each kind can be read as a string.</summary>
internal enum ScalarKind
{
    Null,
    Boolean,
    Number,
    String,
}

internal abstract record HoconValue(Origin Origin)
{
    public abstract string Describe();
}

/// <summary>A simple value. A number keeps its original text.</summary>
internal sealed record HoconScalar(Origin Origin, ScalarKind Kind, string Text) : HoconValue(Origin)
{
    public override string Describe() => Kind switch
    {
        ScalarKind.Null => "null",
        ScalarKind.String => $"\"{Text}\"",
        _ => Text,
    };
}

internal sealed record HoconArray(Origin Origin, IReadOnlyList<HoconValue> Items) : HoconValue(Origin)
{
    public override string Describe() => "an array";
}

/// <summary>
/// A field of an object, with the location of its last assignment. A value that comes from a substitution has a different origin.
/// </summary>
internal sealed record HoconField(Origin KeyOrigin, HoconValue Value);

/// <summary>An object. Its fields keep the order in which their keys first appear.</summary>
internal sealed record HoconObject(Origin Origin, OrderedDictionary<string, HoconField> Fields) : HoconValue(Origin)
{
    public override string Describe() => "an object";
}
