namespace ActorQuorum.Configuration.Hocon;

/// <summary>The type of a scalar as written in the file. Any scalar can also be read as a string.</summary>
internal enum ScalarKind
{
    Null,
    Boolean,
    Number,
    String,
}

/// <summary>A fully resolved HOCON value (scalar, array or object), with the file and line that it came from.</summary>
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
/// A field of an object. <paramref name="KeyOrigin"/> is where the key was last assigned, which differs from the value's origin if the
/// value comes from a substitution.
/// </summary>
internal sealed record HoconField(Origin KeyOrigin, HoconValue Value);

/// <summary>An object. Its fields keep the order in which their keys first appear.</summary>
internal sealed record HoconObject(Origin Origin, OrderedDictionary<string, HoconField> Fields) : HoconValue(Origin)
{
    public override string Describe() => "an object";
}
