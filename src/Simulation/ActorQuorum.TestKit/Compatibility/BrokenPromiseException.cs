namespace ActorQuorum.TestKit;

/// <summary>The former name of <see cref="GuaranteeViolationException"/>. It is the base class, so that tests can still catch it.</summary>
[Obsolete("Use GuaranteeViolationException.", DiagnosticId = Obsoletion.Id)]
public class BrokenPromiseException(string promise, string message) : Exception($"{promise}: {message}")
{
    [Obsolete("Use GuaranteeViolationException.Guarantee.", DiagnosticId = Obsoletion.Id)]
    public string Promise => promise;
}
